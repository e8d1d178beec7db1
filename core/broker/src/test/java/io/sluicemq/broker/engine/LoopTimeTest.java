package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.testkit.ExceedsLimit;
import io.sluicemq.testkit.ManualLoop;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connections whose every step takes a millisecond share a loop with another user. */
class LoopTimeTest {
    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final Holder GREEDY = Holder.virtualHost("/").user("greedy");

    private final ManualLoop loop = ManualLoop.single();
    private final LoopTimeScheduler scheduler = new LoopTimeScheduler(loop);

    private final class BusyConnection implements Runnable {
        final LoopTimeScheduler.Meter meter;
        int steps;

        BusyConnection(Holder user) {
            this(user, "");
        }

        BusyConnection(Holder application, String source) {
            meter = scheduler.open(application, source);
            loop.execute(this);
        }

        @Override
        public void run() {
            LoopTimeScheduler.Meter outer = meter.start();
            for (; !meter.mustYield(); steps++) {
                loop.loops().passTime(STEP_NANOS);
            }
            meter.awaitTurn(this);
            meter.stop(outer);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 100})
    @ExceedsLimit("Event-loop time")
    void shouldGiveEachUserTheSameTimeWhateverItsConnections(int connections) {
        List<BusyConnection> greedy = Stream.generate(() -> new BusyConnection(GREEDY)).limit(connections).toList();
        BusyConnection other = new BusyConnection(Holder.virtualHost("/").user("other"));
        for (int i = 0; i < 300; i++) {
            long start = loop.nanoTime();
            loop.runIteration();
            assertThat(loop.nanoTime() - start).isLessThanOrEqualTo(10 * STEP_NANOS);
        }

        assertThat(greedy.stream().mapToInt(each -> each.steps).sum()).as("as many steps as the bystander")
                .isEqualTo(other.steps);
        assertThat(greedy).allMatch(each -> each.steps >= other.steps / connections / 2);
        assertThat(LoopTimeScheduler.usageOf(List.of(scheduler)).holders())
                .anyMatch(each -> each.holder().equals(GREEDY) && each.limited());
        loop.loops().passTime(TimeUnit.SECONDS.toNanos(2));
        assertThat(LoopTimeScheduler.usageOf(List.of(scheduler)).holders()).isEmpty();
    }

    @Test
    void shouldNotGiveInventedApplicationsTheTurnsOfAnotherAddress() {
        List<BusyConnection> many = IntStream.range(0, 50)
                .mapToObj(i -> new BusyConnection(GREEDY.application("name " + i), "10.0.0.7")).toList();
        BusyConnection other = new BusyConnection(GREEDY.application("shop"), "10.0.0.8");
        for (int i = 0; i < 300; i++) {
            loop.runIteration();
        }

        assertThat(other.steps).isGreaterThan(many.stream().mapToInt(each -> each.steps).sum() / 4);
        assertThat(many).allMatch(each -> each.steps > 0);
    }

    @Test
    void shouldNotLetTheConnectionsOfOneApplicationTakeTheTurnsOfAnother() {
        List<BusyConnection> many =
                Stream.generate(() -> new BusyConnection(GREEDY.application("flood"))).limit(50).toList();
        BusyConnection other = new BusyConnection(GREEDY.application("shop"));
        for (int i = 0; i < 300; i++) {
            loop.runIteration();
        }

        assertThat(other.steps).isGreaterThan(many.stream().mapToInt(each -> each.steps).sum() / 4);
        assertThat(many).allMatch(each -> each.steps > 0);
    }
}
