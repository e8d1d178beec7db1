package io.sluicemq.broker.queue.checkpoint;

import java.util.Set;
import java.util.function.LongUnaryOperator;

/**
 * The messages of a queue that a feature's records show as delivered, and that the feature keeps unacknowledged after a
 * restart. Recovery leaves them among the ready messages, outside the index blocks, for the feature to take.
 */
public interface RecoveredDeliveries {
    /** Returns their journal positions. */
    Set<Long> positions();

    /** The replay has removed a message, which need not be one of these. */
    void onRemoved(long position);

    /** Follows compaction at the end of the replay; {@code finalPosition} is negative for a removed message. */
    void finish(LongUnaryOperator finalPosition);
}
