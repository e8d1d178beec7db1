package io.sluicemq.broker.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.Loop;
import io.sluicemq.broker.metrics.LoopCounters;
import io.sluicemq.testkit.ManualLoopGroup;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

@ParameterizedClass
@ValueSource(longs = {1L << 20, 10_000_019, 128L << 20, 1L << 40})
class MessageMemoryLimitsTest {

    @Parameter
    long budgetBytes;

    private MessageMemoryLimits limits() {
        return new MessageMemoryLimits(budgetBytes);
    }

    @Test
    void shouldOrderTheThresholds() {
        MessageMemoryLimits limits = limits();
        assertThat(List.of(limits.tightBytes(), limits.resumeBytes(), limits.alarmBytes(), budgetBytes))
                .isSorted()
                .doesNotHaveDuplicates();
    }

    /** Otherwise a broker that has paged out all it can would never clear its alarm. */
    @Test
    void shouldKeepTheWorkingSetBelowTheEndOfTheAlarm() {
        MessageMemoryLimits limits = limits();
        assertThat(limits.residentBytes() + limits.bufferedInputBytes() + limits.journalReadBytes()
                + limits.residentTransactionBytes()).isLessThan(limits.resumeBytes());
        assertThat(limits.queueShareBytes() + limits.bufferedInputBytes()).isLessThan(limits.resumeBytes());
    }

    @Test
    void shouldNotLetOneKindOfUnpageableMemorySustainTheAlarm() {
        MessageMemoryLimits limits = limits();
        assertThat(List.of(
                limits.unpageableTransactionBytes(), limits.xaBytes(), limits.unackedEntryBytes(),
                limits.unsentModerateBytes(), limits.unsentHugeBytes() - limits.overshootBytes()))
                .allMatch(bytes -> bytes < limits.resumeBytes());
    }

    /** Fills the budget to each sixteenth, and then asks for as many large bodies as the budget grants. */
    @Test
    void shouldBoundTheWorstCase() {
        long worstBytes = 0;
        for (int sixteenths = 0; sixteenths <= 17; sixteenths++) {
            worstBytes = Math.max(worstBytes, usageWithReservations(budgetBytes / 16 * sixteenths));
        }
        assertThat(worstBytes).isBetween(limits().maxUsedBytes() - budgetBytes / 16, limits().maxUsedBytes());
        assertThat(worstBytes + 2 * limits().duplicateIdCacheBytes())
                .isLessThanOrEqualTo(budgetBytes * 3 / 2 + Math.min(budgetBytes / 4, 32L << 20));
    }

    private long usageWithReservations(long usedBytes) {
        ManualLoopGroup loops = new ManualLoopGroup(1);
        Loop loop = loops.get(0);
        MemoryBudget budget = new MemoryBudget(budgetBytes, loop);
        budget.addLoop(loop, List.of(), new LoopCounters(), new ResourceAlarmMonitor(loop, null, null));
        long bodyBytes = budgetBytes / 32;
        long[] totalBytes = {Math.max(usedBytes, budgetBytes)}; // small messages may fill the rest afterwards
        loop.execute(() -> {
            budget.changed(loop, usedBytes, usedBytes);
            for (int i = 0; i < 64; i++) {
                budget.reserve(loop, bodyBytes, () -> totalBytes[0] += bodyBytes);
            }
        });
        loops.runAll();
        return totalBytes[0];
    }
}
