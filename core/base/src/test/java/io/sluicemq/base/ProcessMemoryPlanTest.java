package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.ProcessMemoryPlan.Compilers;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProcessMemoryPlanTest {

    private static final long MIB = 1 << 20;

    /** Returns the plan of a JVM that the launcher has started. A heap of 0 selects the default. */
    private static ProcessMemoryPlan launch(long totalBytes, long heapBytes, int processors, boolean clustered) {
        long heap = heapBytes == 0 ? ProcessMemoryPlan.defaultHeapBytes(totalBytes) : heapBytes;
        ProcessMemoryPlan planned = ProcessMemoryPlan.of(new ProcessLimits(totalBytes, heap, 0, processors));
        var limits = new ProcessLimits(totalBytes, heap, planned.directBytes(), planned.processors());
        assertThat(ProcessMemoryPlan.of(limits).loops()).isEqualTo(planned.loops());
        return new ProcessMemoryPlan(limits, planned.loops(), clustered);
    }

    @ParameterizedTest
    @CsvSource({"256, 88, 35, 2, QUICK", "512, 192, 110, 4, LIMITED", "1024, 512, 166, 8, ALL",
        "2048, 1024, 392, 17, ALL"})
    void shouldMatchTheReference(long total, long heap, long direct, int loops, Compilers compilers) {
        ProcessMemoryPlan plan = launch(total * MIB, 0, 64, false);
        assertThat(plan.describe())
                .startsWith("memory plan for " + total + " MiB: heap " + heap + ", direct " + direct);
        assertThat(plan.loops()).isEqualTo(loops);
        assertThat(plan.compilers()).isEqualTo(compilers);
    }

    @ParameterizedTest
    @CsvSource({"256, false", "512, true"})
    void shouldLeaveATenthOfEverySupportedSize(long smallest, boolean clustered) {
        for (long total = smallest * MIB; total < 1L << 40; total += total / 50) {
            for (int processors : List.of(1, 2, 64, 512)) {
                ProcessMemoryPlan plan = launch(total, 0, processors, clustered);
                assertThat(plan.fits()).as(plan::describe).isTrue();
                assertThat(plan.kernelBytes()).as(plan::describe).isGreaterThanOrEqualTo(total / 10);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"64, 0, false", "256, 0, true", "256, 128, false", "512, 400, true", "4096, 32768, false"})
    void shouldNameASizeThatFits(long total, long heap, boolean clustered) {
        for (int processors : List.of(1, 2, 64)) {
            ProcessMemoryPlan plan = launch(total * MIB, heap * MIB, processors, clustered);
            assertThat(plan.fits()).isFalse();
            assertThat(plan.directBytes()).isEqualTo(ProcessMemoryPlan.MIN_DIRECT_BYTES);
            assertThat(launch(plan.requiredBytes(), heap * MIB, processors, clustered).fits()).isTrue();
        }
    }

    @Test
    void shouldNameTheCauseOfAShortage() {
        assertThat(launch(256 * MIB, 0, 2, true).describeShortage()).endsWith("at least 512 MiB for a cluster node");
        assertThat(launch(512 * MIB, 400 * MIB, 2, false).describeShortage())
                .endsWith("at least 600 MiB for a single broker with a heap of 400 MiB, or at most -Xmx320m");
        var manyLoops = new ProcessMemoryPlan(launch(256 * MIB, 0, 2, false).limits(), 64, false);
        assertThat(manyLoops.fits()).isFalse();
        assertThat(manyLoops.describeShortage()).endsWith("when io-threads is 64");
    }

    @Test
    void shouldLimitTheLoopsOfASmallHeapOnALargeMachine() {
        assertThat(launch(65_536 * MIB, 0, 64, false).loops()).isEqualTo(64);
        assertThat(launch(65_536 * MIB, 128 * MIB, 64, false).loops()).isEqualTo(10);
    }

    @Test
    void shouldReadTheLimitsOfThisJvm() {
        assertThat(ProcessLimits.current().heapBytes()).isGreaterThanOrEqualTo(Runtime.getRuntime().maxMemory());
        assertThat(ProcessLimits.forLaunch().totalBytes()).isPositive().isEqualTo(ProcessLimits.current().totalBytes());
    }
}
