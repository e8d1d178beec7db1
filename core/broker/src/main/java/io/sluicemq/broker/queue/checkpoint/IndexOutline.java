package io.sluicemq.broker.queue.checkpoint;

import io.sluicemq.broker.queue.index.IndexBlock;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The summary of its index that a running queue keeps in memory. The maps have the levels of an {@link IndexSection}.
 *
 * @param rules holds no messages, but computes their levels and times as the queue does
 * @param positions those of the messages whose entries are in memory, including the unacknowledged ones
 * @param sequences the sequence numbers of the same messages
 */
public record IndexOutline(long queueId, RecoveredMessages rules, Map<Integer, List<IndexBlock>> blocks,
        Set<Long> positions, Map<Integer, Set<Long>> sequences) {}
