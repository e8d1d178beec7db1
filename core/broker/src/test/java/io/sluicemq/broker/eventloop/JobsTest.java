package io.sluicemq.broker.eventloop;

import static io.sluicemq.base.LoopTimeScheduler.JOB_QUANTUM_NANOS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.Job;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

/** Is not in the module {@code base}, because the module of {@link ManualLoop} depends on that one. */
class JobsTest {
    private static final long STEP_NANOS = 100_000;
    private static final Holder HOST = Holder.virtualHost("a");

    private final ManualLoop loop = ManualLoop.single();
    private final Jobs jobs = loop.jobs(HOST);
    private final List<Integer> ran = new ArrayList<>();

    private final class Endless implements Job {
        final long stepNanos;
        long nanos;

        Endless(long stepNanos) {
            this.stepNanos = stepNanos;
        }

        @Override
        public boolean step() {
            loop.loops().passTime(stepNanos);
            nanos += stepNanos;
            return true;
        }
    }

    private void iterate(int iterations) {
        for (int i = 0; i < iterations; i++) {
            long start = loop.nanoTime();
            loop.runIteration();
            assertThat(loop.nanoTime() - start).isLessThan(2 * JOB_QUANTUM_NANOS);
        }
    }

    private void assertGetsHalf(Holder one, IntFunction<Holder> others) {
        Endless single = new Endless(STEP_NANOS);
        Endless crowd = new Endless(10 * STEP_NANOS);
        loop.run(() -> {
            for (int i = 0; i < 1000; i++) {
                loop.jobs(others.apply(i)).submit(crowd);
            }
            loop.jobs(one).submit(single);
        });
        iterate(1);
        assertThat(single.nanos).isPositive();
        iterate(200);
        assertThat((double) single.nanos / crowd.nanos).isBetween(0.9, 1.1);
    }

    @Test
    void shouldGiveVirtualHostsTheSameTimeWhateverTheirJobs() {
        assertGetsHalf(HOST, i -> Holder.virtualHost("b").user("user " + i));
    }

    @Test
    void shouldCountAllSourceAddressesAsOneVirtualHost() {
        assertGetsHalf(HOST, i -> Holder.source("host " + i));
    }

    @Test
    void shouldNotLetClientsCrowdOutTheCluster() {
        assertGetsHalf(Holder.CLUSTER, i -> i % 2 == 0 ? Holder.source("host " + i) : Holder.virtualHost("v" + i));
    }

    @Test
    void shouldNotStarveACostlyJobAmongCheapOnesThatKeepArriving() {
        Endless costly = new Endless(STEP_NANOS);
        loop.run(() -> {
            jobs.submit(costly);
            for (int i = 0; i < 300; i++) {
                resubmit();
            }
        });
        iterate(1);
        long first = costly.nanos;
        iterate(100);
        assertThat(costly.nanos).isGreaterThan(first);
    }

    private void resubmit() {
        jobs.execute(this::resubmit);
    }

    @Test
    void shouldRunSingleStepsInOrderAndSurviveAFailure() {
        loop.loops().expectFailures(1);
        loop.run(() -> {
            jobs.submit(() -> {
                throw new IllegalStateException("expected");
            });
            for (int i = 0; i < 10_000; i++) {
                int number = i;
                jobs.execute(() -> ran.add(number));
            }
        });
        loop.runAll();
        assertThat(ran).hasSize(10_000).isSorted();
        assertThat(loop.loops().failures().count()).isOne();
    }

    @Test
    void shouldShareOneQuantumAmongAllDirectWork() {
        Endless job = new Endless(STEP_NANOS);
        loop.run(() -> {
            for (int i = 0; i < 100; i++) {
                assertThat(jobs.run(job)).isFalse();
            }
        });
        assertThat(job.nanos).isEqualTo(JOB_QUANTUM_NANOS);
        assertThat(loop.call(() -> jobs.run(() -> false))).isTrue();
    }

    @Test
    void shouldCancelATimerWhoseJobIsAlreadyRunnable() {
        Loop.Timer timer = loop.call(() -> jobs.schedule(0, () -> ran.add(1)));
        loop.runIteration();
        loop.run(timer::cancel);
        loop.runAll();
        assertThat(ran).isEmpty();
    }

    @Test
    void shouldReportTheTimeOfJobs() {
        loop.run(() -> jobs.submit(new Endless(STEP_NANOS)));
        iterate(600);
        assertThat(LoopTimeScheduler.usageOf(List.of(loop.timeScheduler())).holders())
                .anyMatch(each -> each.holder().equals(HOST) && each.used() > 900_000_000);
    }
}
