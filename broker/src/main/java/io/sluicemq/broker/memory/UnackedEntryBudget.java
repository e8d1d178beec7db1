package io.sluicemq.broker.memory;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.metrics.LoopCounters;
import io.sluicemq.broker.queue.entry.UnackedAllowance;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Shares a part of message memory among the {@link UnackedAllowance}s of all loops. An allowance may grow to twice
 * the unreserved remainder, so the largest ones stop first and some memory always remains for the others. Loops that
 * reserve at the same time may each exceed that by one block.
 */
final class UnackedEntryBudget {

    private final long maxBytes;
    private final ConcurrentCounter totalBytes = new ConcurrentCounter();
    private final List<LoopPool> pools = new ArrayList<>();

    UnackedEntryBudget(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** Call before the broker starts. */
    UnackedAllowance.Pool addLoop(Loop loop, LoopCounters counters) {
        pools.add(new LoopPool(loop, counters));
        return pools.getLast();
    }

    private final class LoopPool implements UnackedAllowance.Pool {

        private final Loop loop;
        private final LoopCounters counters;
        private final Set<UnackedAllowance> waiters = new LinkedHashSet<>();
        /** The size of {@link #waiters}, for other loops. */
        private final ConcurrentCounter waiterCount = new ConcurrentCounter();

        LoopPool(Loop loop, LoopCounters counters) {
            this.loop = loop;
            this.counters = counters;
        }

        @Override
        public boolean tryReserve(long reservedBytes, long bytes) {
            if ((reservedBytes + bytes) / 2 > maxBytes - totalBytes.sum() - bytes) {
                return false;
            }
            totalBytes.add(bytes);
            return true;
        }

        @Override
        public void release(long bytes) {
            totalBytes.add(-bytes);
            for (LoopPool pool : pools) {
                if (pool.waiterCount.sum() > 0) {
                    pool.loop.execute(() -> List.copyOf(pool.waiters).forEach(UnackedAllowance::retry));
                }
            }
        }

        @Override
        public void setWaiting(UnackedAllowance allowance, boolean waiting) {
            if (waiting) {
                waiters.add(allowance);
            } else {
                waiters.remove(allowance);
            }
            waiterCount.add(waiting ? 1 : -1);
            counters.set(Counter.UNACKED_LIMITS_REACHED, waiters.size());
        }
    }
}
