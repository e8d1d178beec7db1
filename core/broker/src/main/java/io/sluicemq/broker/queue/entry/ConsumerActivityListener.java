package io.sluicemq.broker.queue.entry;

/** Observes one consumer for slow-consumer detection. Called on the queue's loop. */
public interface ConsumerActivityListener {

    /** Called after a settled message has been removed ({@code consumed}) or requeued. */
    void onSettled(boolean consumed);

    /** Called when the client or an operator stops deliveries. */
    void onStopped(boolean byClient);
}
