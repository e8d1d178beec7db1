package io.sluicemq.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.memory.Budget;
import io.sluicemq.broker.memory.MemoryBudget;
import io.sluicemq.testkit.ManualLoop;
import org.junit.jupiter.api.Test;

class HeapPlanTest {

    private static final long MIB = 1 << 20;

    /** Sums the limits that the broker enforces. A new budget does not compile until it is counted here. */
    private static long sumOfBudgets(HeapPlan plan) {
        MemoryBudget memory = new MemoryBudget(plan.messageBytes(), ManualLoop.single());
        long sum = memory.limits().maxUsedBytes();
        for (Budget budget : Budget.values()) {
            long limit = memory.of(budget).limit();
            sum += switch (budget) {
                case BLOCKED_PUBLISHES -> 0; // journal space
                case TOPOLOGY -> plan.topologyBytes();
                case CONNECTIONS -> plan.connectionBytes();
                case DUPLICATE_IDS, PRODUCER_SEQUENCES -> limit;
                case XA, TRANSACTIONS, UNACKNOWLEDGED, CONVERSIONS -> {
                    assertThat(limit).isLessThan(plan.messageBytes());
                    yield 0; // a part of message memory
                }
            };
        }
        return sum;
    }

    @Test
    void shouldFitEveryHeapFrom64MebibytesWithTheDefaults() {
        for (long heap = 64 * MIB; heap < 1L << 40; heap += heap / 7) {
            HeapPlan plan = HeapPlan.of(heap, null, null, null);

            assertThat(plan.fits()).isTrue();
            assertThat(sumOfBudgets(plan)).as("%s", plan).isLessThanOrEqualTo(heap - heap / 10 - 8 * MIB);
            assertThat(Math.min(plan.topologyBytes(), plan.connectionBytes())).isGreaterThan(heap / 16);
        }
    }

    @Test
    void shouldAcceptExactlyTheLimitsThatFit() {
        for (long heap = 64 * MIB; heap < 1L << 36; heap *= 2) {
            for (int percent = 5; percent <= 100; percent += 5) {
                HeapPlan plan = HeapPlan.of(heap, heap / 100 * percent, heap / 20, null);

                assertThat(plan.fits()).as("%s", plan).isEqualTo(sumOfBudgets(plan) + plan.reserveBytes() <= heap);
            }
        }
    }

    @Test
    void shouldFitTheLargestMessageMemoryThatAnImportWrites() {
        assertThat(HeapPlan.of(128 * MIB, 128 * MIB / 100 * LimitConfigKeys.MAX_MESSAGE_MEMORY_PERCENT, null, null)
                .fits()).isTrue();
    }
}
