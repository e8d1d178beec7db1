package io.sluicemq.metadata.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.ResourceUsage;
import io.sluicemq.broker.resource.memory.MemoryBudget;
import io.sluicemq.testkit.ManualLoop;
import org.junit.jupiter.api.Test;

class HeapPlanTest {

    private static final long MIB = 1 << 20;

    /** Sums the limits that the broker enforces.  */
    private static long sumOfBudgets(HeapPlan plan) {
        MemoryBudget memory = new MemoryBudget(plan.messageBytes(), ManualLoop.single());
        long sum = memory.limits().maxUsedBytes();
        for (ResourceUsage each : memory.resources().usage()) {
            sum += switch (each.resource()) {
                case MESSAGE_MEMORY, BLOCKED_PUBLISH_DISK, WORKER_DISK -> 0; // counted above; journal space
                case TOPOLOGY_MEMORY -> plan.topologyBytes();
                case CONNECTION_MEMORY -> plan.connectionBytes();
                case SEARCH_INDEX_MEMORY -> {
                    assertThat(each.capacity()).isLessThan(plan.reserveBytes());
                    yield 0; // a part of the reserve
                }
                case DUPLICATE_IDS, PRODUCER_SEQUENCES -> each.capacity();
                case INPUT_MEMORY, XA_MEMORY, TRANSACTION_MEMORY, UNACKNOWLEDGED_MEMORY, DELIVERY_STATE_MEMORY,
                        PREFETCH_RESERVE, WORKER_MEMORY,
                        CONVERSION_MEMORY -> {
                    assertThat(each.capacity()).isLessThan(plan.messageBytes());
                    yield 0; // a part of message memory
                }
                default -> throw new AssertionError(each.resource() + " is not counted");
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
