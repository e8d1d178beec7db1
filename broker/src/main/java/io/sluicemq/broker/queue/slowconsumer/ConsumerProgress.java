package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.broker.queue.entry.ConsumerActivityListener;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import org.jspecify.annotations.Nullable;

/**
 * One consumer's activity since the last slow-consumer check. Owned by the queue's loop. {@link #minMessages} and
 * {@link #minBytes} are the minimum of its backlog, sampled at that check and after each settlement.
 */
final class ConsumerProgress implements ConsumerActivityListener {

    private final boolean countsBytes;
    private final QueueConsumer consumer;
    private final ReadyMessages ready;
    /** Whether ready messages count towards its backlog; false if it may receive only some of them. */
    boolean countsReady = true;
    /** Whether it is judged by its backlog alone, so that having no credit does not exempt it. */
    boolean byBacklog;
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
    @Nullable
    String exceededThresholds;
    boolean disconnecting;

    ConsumerProgress(SlowConsumerSettings settings, QueueConsumer consumer, ReadyMessages ready) {
        this.consumer = consumer;
        this.ready = ready;
        this.countsBytes = settings.maxBytes() != SlowConsumerSettings.NONE;
    }

    @Override
    public void onSettled(boolean consumed) {
        if (consumed) {
            processed++;
        }
        minMessages = Math.min(minMessages, messages());
        if (countsBytes) {
            minBytes = Math.min(minBytes, bytes());
        }
    }

    @Override
    public void onStopped(boolean byClient) {
        idle |= !byClient || !byBacklog;
    }

    long messages() {
        return (long) consumer.unsettled() + (countsReady ? ready.size() : 0);
    }

    long bytes() {
        return consumer.unsettledBytes() + (countsReady ? ready.sizeBytes() : 0);
    }

    long processedInPeriod() {
        return consumer.isPresettled() ? consumer.delivered() - deliveredBefore : processed - processedBefore;
    }

    boolean wasBusy() {
        return byBacklog || busyBefore || isBusy() || consumer.delivered() > deliveredBefore;
    }

    private boolean isBusy() {
        return consumer.unsettled() > 0 || !consumer.isWindowOpen() || consumer.isClientBufferFull();
    }

    void startPeriod(boolean isIdle) {
        started = true;
        idle = isIdle;
        deliveredBefore = consumer.delivered();
        busyBefore = isBusy();
        processedBefore = processed;
        minMessages = messages();
        minBytes = countsBytes ? bytes() : 0;
    }
}
