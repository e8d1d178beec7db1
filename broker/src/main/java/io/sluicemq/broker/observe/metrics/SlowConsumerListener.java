package io.sluicemq.broker.observe.metrics;

/** Receives slow-consumer events for logging and metrics. Called on the queue's loop. */
public interface SlowConsumerListener {

    /** Reports that a consumer or offline subscription has become slow, and the action taken. */
    void onSlow(SlowConsumerEvent consumer, SlowConsumerEvent.Action action);

    void onSlowEnded(SlowConsumerEvent consumer, SlowConsumerEvent.EndReason end);

    /** Reports drops in the last {@code sinceMillis}; the shortfall is the extra capacity needed to avoid them. */
    void onRingDrops(String queue, long messages, long bytes, long sinceMillis, long shortfallMessages,
            long shortfallBytes);
}
