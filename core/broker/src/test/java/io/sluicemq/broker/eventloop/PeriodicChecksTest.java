package io.sluicemq.broker.eventloop;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.testkit.ManualLoop;
import io.sluicemq.testkit.ManualLoopGroup;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class PeriodicChecksTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private final ManualLoopGroup loops = new ManualLoopGroup(1);
    private final ManualLoop loop = loops.get(0);
    private final LoopCounters tally = new LoopCounters();
    private final PeriodicChecks housekeeping = new PeriodicChecks(loop, tally);
    private final Jobs jobs = loop.jobs(Holder.BROKER);
    private int done;

    private void does(Runnable task) {
        loop.execute(task);
        loops.runAll();
    }

    @Test
    void shouldRunEachTaskOncePerPeriod() {
        does(() -> housekeeping.schedule(jobs, 2 * SECOND, "a", () -> done++));
        loops.advance(2 * SECOND - 1);
        assertThat(done).isZero();
        loops.advance(1);
        assertThat(done).isEqualTo(1);
        loops.advance(20 * SECOND);
        assertThat(done).isEqualTo(11);
    }

    @Test
    void shouldKeepRunningAllTasksWhenOneFails() {
        loops.expectFailures(0);
        int[] failed = new int[1];
        does(() -> {
            housekeeping.schedule(jobs, SECOND, "bad", () -> {
                failed[0]++;
                throw new IllegalStateException("on purpose");
            });
            housekeeping.schedule(jobs, SECOND, "good", () -> done++);
        });
        loops.advance(10 * SECOND);
        assertThat(failed[0]).isEqualTo(10);
        assertThat(done).isEqualTo(10);
        assertThat(tally.get(Counter.FAILED_CHECKS)).isEqualTo(10);
    }

    @Test
    void shouldBoundTasksPerIteration() {
        int things = 10_000;
        int[] most = new int[1];
        int[] inTurn = new int[1];
        does(() -> {
            for (int i = 0; i < things; i++) {
                housekeeping.schedule(jobs, SECOND, i, () -> {
                    done++;
                    if (inTurn[0]++ == 0) {
                        loop.atIterationEnd(() -> {
                            most[0] = Math.max(most[0], inTurn[0]);
                            inTurn[0] = 0;
                        });
                    }
                });
            }
        });
        loops.advance(SECOND);
        assertThat(done).isEqualTo(things);
        assertThat(most[0]).isLessThanOrEqualTo(LoopTimeScheduler.DIRECT_ENTRIES);
    }

    @Test
    void shouldLetATaskCancelItself() {
        does(() -> housekeeping.schedule(jobs, SECOND, "a", () -> {
            done++;
            housekeeping.cancel("a");
        }));
        loops.advance(10 * SECOND);
        assertThat(done).isEqualTo(1);
        assertThat(housekeeping.size()).isZero();
    }

    @Test
    void shouldChangeThePeriod() {
        does(() -> housekeeping.schedule(jobs, SECOND, "a", () -> done++));
        does(() -> housekeeping.schedule(jobs, 5 * SECOND, "a", () -> done += 100));
        loops.advance(10 * SECOND);
        assertThat(done).isEqualTo(200);
    }

    @Test
    void shouldKeepNoTimersOfTasksThatCancelThemselves() {
        does(() -> {
            for (int i = 0; i < 128; i++) {
                int subject = i;
                housekeeping.schedule(jobs, SECOND, subject, () -> {
                    done++;
                    if (subject % 40 == 0) {
                        housekeeping.cancel(subject);
                    }
                });
            }
        });
        for (int i = 0; i < 5; i++) {
            loops.advance(SECOND);
            assertThat(loop.pendingTimers()).isEqualTo(128 - 4);
        }
        assertThat(done).isEqualTo(5 * 128 - 4 * 4);
    }
}
