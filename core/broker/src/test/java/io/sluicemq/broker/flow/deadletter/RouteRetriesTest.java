package io.sluicemq.broker.flow.deadletter;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RouteRetriesTest {

    private final ManualLoop loop = ManualLoop.single();
    private final RouteRetries retries = new RouteRetries(loop.jobs(Holder.BROKER));
    private final List<String> routed = new ArrayList<>();
    private final RouteRetries.Retry first = () -> routed.add("first");
    private final RouteRetries.Retry second = () -> routed.add("second");

    @Test
    void shouldKeepThePositionOfAPendingRetry() {
        loop.run(() -> List.of(first, second, first).forEach(retries::schedule));
        loop.runAll();

        assertThat(routed).containsExactly("first", "second");
    }

    @Test
    void shouldRunLaterRetriesAfterATurnHasFoundNone() {
        loop.run(() -> {
            retries.schedule(first);
            retries.cancel(first);
        });
        loop.runAll();

        loop.run(() -> retries.schedule(second));
        loop.runAll();

        assertThat(routed).containsExactly("second");
    }

    @Test
    void shouldNotAccumulateTurnsForCancelledRetries() {
        loop.run(() -> {
            for (int i = 0; i < 10_000; i++) {
                retries.schedule(first);
                retries.cancel(first);
            }
        });

        loop.runIteration();

        assertThat(loop.isReady()).isFalse();
    }
}
