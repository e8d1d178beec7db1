package io.sluicemq.broker.routing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RoutingWorkLimitTest {

    private final RoutingTableBuilder to = new RoutingTableBuilder().queues("q", "r");
    private final TargetQueueSet<TestQueue> out = new TargetQueueSet<>(100_000);

    private List<String> route(String exchange, String key, int copies, Map<String, Object> headers) {
        out.clear();
        to.table().route(to.table().exchange(exchange), key, Collections.nCopies(copies, key), () -> headers, out);
        return RoutingTableBuilder.names(out);
    }

    @Test
    void shouldStopTopicMatchingAndLeaveNoStateBehind() {
        to.bind("amq.topic", "q", "#.a.".repeat(50) + "#.end").bind("amq.topic", "r", "end");
        assertThatThrownBy(() -> route("amq.topic", "a.".repeat(120), 0, Map.of()))
                .isInstanceOf(MatchingLimitException.class);
        assertThat(route("amq.topic", "end", 0, Map.of())).containsExactly("r");
    }

    @Test
    void shouldChargeLargeHeaderValuesForEachBinding() {
        for (int i = 0; i < 100; i++) {
            to.bind(Binding.toQueue("amq.headers", "q", "k" + i, RoutingArguments.of(Map.of("a", 1, "b", 1))));
        }
        assertThatThrownBy(() -> route("amq.headers", "", 0, Map.of("a", 1, "b", Collections.nCopies(100, 1))))
                .isInstanceOf(MatchingLimitException.class);
        assertThat(route("amq.headers", "", 0, Map.of("a", 1, "b", 1))).containsExactly("q");
    }

    @Test
    void shouldChargeEveryRoutingKey() {
        assertThatThrownBy(() -> route("amq.direct", "k", 10_000, Map.of())).isInstanceOf(MatchingLimitException.class);
    }
}
