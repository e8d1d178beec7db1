package io.sluicemq.server.config;

import io.sluicemq.base.option.OptionType;
import io.sluicemq.broker.memory.MessageMemoryLimits;
import org.jspecify.annotations.Nullable;

/**
 * The division of the heap among all broker-wide budgets, in bytes. {@link MessageMemoryLimits} derives the budgets that
 * depend on message memory. The plan assumes a journal: a broker without one is embedded, and does not own the heap.
 */
record HeapPlan(long heapBytes, long messageBytes, long topologyBytes, long connectionBytes) {

    static final int MESSAGE_PERCENT = 40;
    static final int TOPOLOGY_PERCENT = 20;
    static final int CONNECTION_PERCENT = 16;
    static final long MIN_LIMIT_BYTES = 1L << 20;

    private static final long RESERVE_BYTES = 8L << 20;
    private static final int RESERVE_PERCENT = 10;

    /**
     * Completes the configured limits, which are null if they are not set. Topology and connection memory default to
     * their percentages, or in the same proportion to what is left if that is less. The result may not {@link #fits fit}.
     */
    static HeapPlan of(long heapBytes, @Nullable Long messages, @Nullable Long topology, @Nullable Long connections) {
        HeapPlan configured = new HeapPlan(heapBytes,
                messages == null ? OptionType.percentOf(heapBytes, MESSAGE_PERCENT) : messages,
                topology == null ? 0 : topology, connections == null ? 0 : connections);
        int percent = (topology == null ? TOPOLOGY_PERCENT : 0) + (connections == null ? CONNECTION_PERCENT : 0);
        // The largest heap of which these percentages still fit.
        long base = Math.min(heapBytes, (heapBytes - configured.worstCaseBytes()) / Math.max(1, percent) * 100);
        return new HeapPlan(heapBytes, configured.messageBytes,
                topology == null ? Math.max(MIN_LIMIT_BYTES, OptionType.percentOf(base, TOPOLOGY_PERCENT)) : topology,
                connections == null
                        ? Math.max(MIN_LIMIT_BYTES, OptionType.percentOf(base, CONNECTION_PERCENT))
                        : connections);
    }

    /** The memory that the broker may use for messages beyond their limit, and for duplicate IDs. */
    long derivedBytes() {
        return new MessageMemoryLimits(messageBytes).worstCaseBytes() - messageBytes;
    }

    /** For the broker's fixed state, search indexes, management requests and the garbage collector. */
    long reserveBytes() {
        return RESERVE_BYTES + OptionType.percentOf(heapBytes, RESERVE_PERCENT);
    }

    /** The heap that is needed if every budget is exhausted. */
    long worstCaseBytes() {
        return messageBytes + derivedBytes() + topologyBytes + connectionBytes + reserveBytes();
    }

    boolean fits() {
        return worstCaseBytes() <= heapBytes;
    }
}
