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
 * Resumes the {@link UnackedAllowance}s of all loops when one of them releases a part of {@link Budget#UNACKNOWLEDGED}.
 */
final class UnackedEntryBudget {

    private final List<LoopPool> pools = new ArrayList<>();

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
        public void onReleased() {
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
