package io.sluicemq.broker.queue;

import io.sluicemq.broker.flow.ConsumerRule;

/**
 * One consumer's activity since the last slow-consumer check. Owned by the queue's loop. {@link #lowMessages} and
 * {@link #lowBytes} are the minimum of its backlog, sampled at that check and after each settlement.
 */
final class ConsumerWatch {

    private final boolean countsBytes;
    /** Whether ready messages count towards its backlog; false if it may receive only some of them. */
    boolean countsWaiting = true;
    /** Whether the consumer existed at the last check. */
    boolean begun;
    /** Whether it was idle or stopped by its client at any time in this period. */
    boolean free;
    long givenBefore;
    boolean heldBefore;

    long done;
    long doneBefore;
    long lowMessages;
    long lowBytes;
    /** Publish time of its oldest unsettled message; {@link Long#MAX_VALUE} if none. */
    long oldestHeldMillis = Long.MAX_VALUE;
    /** Bytes sent to the socket, as last reported by the connection's loop; negative if unknown. */
    long sentBytes = -1;
    boolean asked;
    boolean slow;
    long slowSinceNanos;
    String slowBy;
    boolean cut;

    ConsumerWatch(ConsumerRule rule) {
        this.countsBytes = rule.maxBytes() != ConsumerRule.NONE;
    }

    /** Called after a settled message has been removed or requeued. */
    void settled(boolean dealtWith, QueueConsumer consumer, PriorityMessages ready) {
        if (dealtWith) {
            done++;
        }
        lowMessages = Math.min(lowMessages, messages(consumer, ready));
        if (countsBytes) {
            lowBytes = Math.min(lowBytes, bytes(consumer, ready));
        }
    }

    void stopped() {
        free = true;
    }

    long messages(QueueConsumer consumer, PriorityMessages ready) {
        return consumer.unsettled() + (countsWaiting ? ready.size() : 0);
    }

    long bytes(QueueConsumer consumer, PriorityMessages ready) {
        return consumer.unsettledBytes() + (countsWaiting ? ready.sizeBytes() : 0);
    }

    long doneSince(QueueConsumer consumer) {
        return consumer.settles() ? consumer.given() - givenBefore : done - doneBefore;
    }

    boolean hasHeld(QueueConsumer consumer) {
        return heldBefore || holds(consumer) || consumer.given() > givenBefore;
    }

    private static boolean holds(QueueConsumer consumer) {
        return consumer.unsettled() > 0 || !consumer.isWindowOpen();
    }

    void begin(QueueConsumer consumer, PriorityMessages ready, boolean isFree) {
        begun = true;
        free = isFree;
        givenBefore = consumer.given();
        heldBefore = holds(consumer);
        doneBefore = done;
        lowMessages = messages(consumer, ready);
        lowBytes = countsBytes ? bytes(consumer, ready) : 0;
    }
}
