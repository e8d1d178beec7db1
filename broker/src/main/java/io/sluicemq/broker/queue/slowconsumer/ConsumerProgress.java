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
    private boolean countsReady = true;
    /** Whether it is judged by its backlog alone, so that having no credit does not exempt it. */
    private boolean byBacklog;
    /** Whether the consumer existed at the last check. */
    private boolean started;
    /** Whether it was idle or stopped by its client at any time in this period. */
    private boolean idle;
    private long deliveredBefore;
    private boolean busyBefore;

    private long processed;
    private long processedBefore;
    private long minMessages;
    private long minBytes;
    /** Publish time of its oldest unsettled message; {@link Long#MAX_VALUE} if none. */
    private long oldestUnsettledMillis = Long.MAX_VALUE;
    /** Bytes sent to the socket, as last reported by the connection's loop; negative if unknown. */
    private long sentBytes = -1;
    private boolean queryInFlight;
    private boolean slow;
    private long slowSinceNanos;
    private @Nullable String exceededThresholds;
    private boolean disconnecting;

    ConsumerProgress(SlowConsumerSettings settings, QueueConsumer consumer, ReadyMessages ready) {
        this.consumer = consumer;
        this.ready = ready;
        this.countsBytes = settings.maxBytes() != SlowConsumerSettings.NONE;
    }

    boolean countsReady() {
        return countsReady;
    }

    void setCountsReady(boolean countsReady) {
        this.countsReady = countsReady;
    }

    boolean byBacklog() {
        return byBacklog;
    }

    void setByBacklog(boolean byBacklog) {
        this.byBacklog = byBacklog;
    }

    boolean started() {
        return started;
    }

    boolean idle() {
        return idle;
    }

    void setIdle(boolean idle) {
        this.idle = idle;
    }

    long deliveredBefore() {
        return deliveredBefore;
    }

    long minMessages() {
        return minMessages;
    }

    long minBytes() {
        return minBytes;
    }

    long oldestUnsettledMillis() {
        return oldestUnsettledMillis;
    }

    void setOldestUnsettledMillis(long oldestUnsettledMillis) {
        this.oldestUnsettledMillis = oldestUnsettledMillis;
    }

    long sentBytes() {
        return sentBytes;
    }

    void setSentBytes(long sentBytes) {
        this.sentBytes = sentBytes;
    }

    boolean queryInFlight() {
        return queryInFlight;
    }

    void setQueryInFlight(boolean queryInFlight) {
        this.queryInFlight = queryInFlight;
    }

    boolean slow() {
        return slow;
    }

    void setSlow(boolean slow) {
        this.slow = slow;
    }

    long slowSinceNanos() {
        return slowSinceNanos;
    }

    void setSlowSinceNanos(long slowSinceNanos) {
        this.slowSinceNanos = slowSinceNanos;
    }

    @Nullable
    String exceededThresholds() {
        return exceededThresholds;
    }

    void setExceededThresholds(@Nullable String exceededThresholds) {
        this.exceededThresholds = exceededThresholds;
    }

    boolean disconnecting() {
        return disconnecting;
    }

    void setDisconnecting(boolean disconnecting) {
        this.disconnecting = disconnecting;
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
