package io.sluicemq.broker.eventloop;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.testkit.ManualLoop;
import org.junit.jupiter.api.Test;

/** Is not in the module {@code base}, because the module of {@link ManualLoop} depends on that one. */
class WorkSchedulerTest {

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

    private void takeCheapTurns() {
        if (!served) {
            scheduler.defer(2000, this::takeCheapTurns);
        }
    }
}
