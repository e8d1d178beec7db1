package io.sluicemq.broker.eventloop;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.testkit.ManualLoop;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Is not in the module {@code base}, because the module of {@link ManualLoop} depends on that one. */
class WorkSchedulerTest {

    private static final long COST = 10_000;

    private final ManualLoop loop = ManualLoop.single();
    private final WorkScheduler scheduler = new WorkScheduler(loop);
    private boolean served;

    @Test
    void shouldNotStarveACostlyTurnAmongThousandsOfCheapOnes() {
        loop.run(() -> {
            scheduler.defer(MessageFilter.INLINE_COST, () -> served = true);
            for (int i = 0; i < 3000; i++) {
                takeCheapTurns();
            }
        });

        for (int i = 0; i < 100; i++) {
            loop.runIteration();
        }

        assertThat(served).isTrue();
    }

    @Test
    void shouldEndASliceWhoseTurnsTakeLongerThanEstimated() {
        AtomicInteger turns = new AtomicInteger();

        loop.run(() -> {
            for (int i = 0; i < 100; i++) {
                scheduler.defer(COST, () -> {
                    turns.incrementAndGet();
                    loop.loops().passTime(MILLISECONDS.toNanos(1));
                });
            }
        });

        assertThat(turns).hasValueBetween(4, 5);
        loop.runAll();
        assertThat(turns).hasValue(100);
    }

    @Test
    void shouldChargeTheTimeOfImmediateWorkOnlyToItsIteration() {
        assertThat(loop.call(() -> workUntilRefused(MILLISECONDS.toNanos(1)))).isBetween(4, 5);
        assertThat(loop.call(() -> workUntilRefused(MILLISECONDS.toNanos(1)))).isBetween(4, 5);
    }

    @Test
    void shouldNotChargeTheTimeOfWorkThatMeetsItsEstimate() {
        assertThat(loop.call(() -> workUntilRefused(2 * COST))).isEqualTo(105);
    }

    @Test
    void shouldNotEndASliceForOnePauseOfTheProcess() {
        loop.run(() -> {
            work(MILLISECONDS.toNanos(500));

            assertThat(scheduler.tryCharge(COST)).isTrue();
        });
    }

    private int workUntilRefused(long nanos) {
        int steps = 0;
        while (work(nanos)) {
            steps++;
        }
        return steps;
    }

    private boolean work(long nanos) {
        if (!scheduler.tryCharge(COST)) {
            return false;
        }
        long startNanos = loop.nanoTime();
        loop.loops().passTime(nanos);
        scheduler.chargeExcessTime(startNanos, COST);
        return true;
    }

    private void takeCheapTurns() {
        if (!served) {
            scheduler.defer(2000, this::takeCheapTurns);
        }
    }
}
