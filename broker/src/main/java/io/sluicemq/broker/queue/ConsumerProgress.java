package io.sluicemq.broker.queue;

import io.sluicemq.broker.flow.SlowConsumerSettings;

/**
 * One consumer's activity since the last slow-consumer check. Owned by the queue's loop. {@link #minMessages} and
 * {@link #minBytes} are the minimum of its backlog, sampled at that check and after each settlement.
 */
final class ConsumerProgress {

    private final boolean countsBytes;
    /** Whether ready messages count towards its backlog; false if it may receive only some of them. */
    boolean countsReady = true;
    /** Whether the consumer existed at the last check. */
    boolean started;
    /** Whether it was idle or stopped by its client at any time in this period. */
    boolean idle;
    long deliveredBefore;
    boolean busyBefore;

    long processed;
    long processedBefore;
    long minMessages;
    long minBytes;
    /** Publish time of its oldest unsettled message; {@link Long#MAX_VALUE} if none. */
    long oldestUnsettledMillis = Long.MAX_VALUE;
    /** Bytes sent to the socket, as last reported by the connection's loop; negative if unknown. */
    long sentBytes = -1;
    boolean queryInFlight;
    boolean slow;
    long slowSinceNanos;
    String exceededThresholds;
    boolean disconnecting;

    ConsumerProgress(SlowConsumerSettings settings) {
        this.countsBytes = settings.maxBytes() != SlowConsumerSettings.NONE;
    }

    /** Called after a settled message has been removed or requeued. */
    void onSettled(boolean consumed, QueueConsumer consumer, ReadyMessages ready) {
        if (consumed) {
            processed++;
        }
        minMessages = Math.min(minMessages, messages(consumer, ready));
        if (countsBytes) {
            minBytes = Math.min(minBytes, bytes(consumer, ready));
        }
    }

    void onStopped() {
        idle = true;
    }

    long messages(QueueConsumer consumer, ReadyMessages ready) {
        return consumer.unsettled() + (countsReady ? ready.size() : 0);
    }

    long bytes(QueueConsumer consumer, ReadyMessages ready) {
        return consumer.unsettledBytes() + (countsReady ? ready.sizeBytes() : 0);
    }

    long processedInPeriod(QueueConsumer consumer) {
        return consumer.isPresettled() ? consumer.delivered() - deliveredBefore : processed - processedBefore;
    }

    boolean wasBusy(QueueConsumer consumer) {
        return busyBefore || isBusy(consumer) || consumer.delivered() > deliveredBefore;
    }

    private static boolean isBusy(QueueConsumer consumer) {
        return consumer.unsettled() > 0 || !consumer.isWindowOpen();
    }

    void startPeriod(QueueConsumer consumer, ReadyMessages ready, boolean isIdle) {
        started = true;
        idle = isIdle;
        deliveredBefore = consumer.delivered();
        busyBefore = isBusy(consumer);
        processedBefore = processed;
        minMessages = messages(consumer, ready);
        minBytes = countsBytes ? bytes(consumer, ready) : 0;
    }
}
