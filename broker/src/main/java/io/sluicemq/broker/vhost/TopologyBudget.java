package io.sluicemq.broker.vhost;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SharedBudget.Share;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.HeapSizeEstimator;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * Charges one virtual host's queues, exchanges and bindings to its share of topology memory.
 *
 * <p>The last eighth of the share is a reserve, of which each connection may use a sixteenth. A connection that leaks
 * definitions is therefore refused while the others can still declare theirs.
 */
@LoopOwned
final class TopologyBudget {

    private static final int RESERVE_DIVISOR = 8;
    private static final int RESERVE_SHARES = 16;
    /** Measured: 3.9 KiB when new, and up to 4.7 KiB after use, with its name and the ten JMS priorities. */
    private static final int QUEUE_BYTES = 4608;

    private static final int JMS_MAX_PRIORITY = 9;
    private static final long PRIORITY_LEVEL_BYTES = 128;

    private final Share memory;
    /** Bytes taken from the reserve, by connection. The keys are weak so that closed connections are not retained. */
    private final Map<QueueOwner, Long> reserveUsage = new WeakHashMap<>();

    TopologyBudget(Share memory) {
        this.memory = memory;
    }

    static long bytesOf(QueueSpec spec, QueueOptions options) {
        return QUEUE_BYTES + HeapSizeEstimator.ofValue(spec.name()) + HeapSizeEstimator.ofValue(spec.arguments())
                + PRIORITY_LEVEL_BYTES * Math.max(0, options.maxPriority() - JMS_MAX_PRIORITY)
                + HeapSizeEstimator.ofSelector(options.filter());
    }

    /** The table must contain the binding's source. */
    static long bytesOf(Binding binding, RoutingTable<?> table) {
        return HeapSizeEstimator.ofBinding(binding, table.typeOf(binding));
    }

    boolean tryAcquire(QueueOwner session, long bytes) {
        long reserve = memory.limit() / RESERVE_DIVISOR;
        if (memory.tryAcquire(bytes, reserve)) {
            reserveUsage.remove(session);
            return true;
        }
        long usage = reserveUsage.getOrDefault(session, 0L) + bytes;
        if (usage > reserve / RESERVE_SHARES || !memory.tryAcquire(bytes, 0)) {
            return false;
        }
        reserveUsage.put(session, usage);
        return true;
    }

    /** Charges a recovered definition regardless of the limit. May be called on the start-up thread. */
    void restore(long bytes) {
        memory.acquire(bytes);
    }

    void release(long bytes) {
        memory.release(bytes);
    }

    long limit() {
        return memory.limit();
    }
}
