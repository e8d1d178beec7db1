package io.sluicemq.protocol.openwire;

import io.sluicemq.api.consumer.Delivery;

/** A delivery that the client has not acknowledged. */
final class SentDelivery {
    final Delivery delivery;
    final long fingerprint;

    /** The JMSPriority, by which the client may reorder its prefetched messages. */
    final byte priority;

    /** Whether the client has passed the message to the application. */
    private boolean consumed;

    /** Whether the client may have rolled the message back, to redeliver it itself. */
    private boolean rolledBack;

    /** Whether the client may have rejected the message as part of a range. */
    private boolean poisoned;

    /** Whether its XA branch was rolled back, and the client has not shown that it knows. */
    private boolean abandoned;

    SentDelivery(Delivery delivery, long fingerprint, int priority) {
        this.delivery = delivery;
        this.fingerprint = fingerprint;
        this.priority = (byte) priority;
    }

    boolean isConsumed() {
        return consumed;
    }

    boolean isRolledBack() {
        return rolledBack;
    }

    void setRolledBack(boolean value) {
        rolledBack = value;
    }

    boolean isPoisoned() {
        return poisoned;
    }

    void setPoisoned(boolean value) {
        poisoned = value;
    }

    boolean isAbandoned() {
        return abandoned;
    }

    void setAbandoned(boolean value) {
        abandoned = value;
    }

    /** Frees the delivery's place in the prefetch window, once. */
    void markConsumed(ConsumerSource source) {
        if (!consumed) {
            consumed = true;
            source.onConsumed(1);
        }
    }
}
