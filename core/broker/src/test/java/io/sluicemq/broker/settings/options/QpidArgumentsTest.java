package io.sluicemq.broker.settings.options;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.options.QueueOptions.InvalidQueueArgumentException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class QpidArgumentsTest {

    private static QueueOptions parse(Map<String, Object> arguments) throws InvalidQueueArgumentException {
        return QueueOptions.parse(new QueueSpec("q", true, false, false, arguments), "/");
    }

    @Test
    void shouldTranslateAliases() throws Exception {
        assertThat(parse(Map.of("qpid.max_count", 5, "qpid.max_size", 0)))
                .isEqualTo(parse(Map.of("x-max-length", 5, "x-overflow", "reject-publish")));
        assertThat(parse(Map.of("qpid.max_size", 9, "qpid.policy_type", "ring")))
                .isEqualTo(parse(Map.of("x-max-length-bytes", 9)));
        assertThat(parse(Map.of("qpid.priorities", 10, "x-qpid-priorities", 3)).maxPriority()).isEqualTo(9);
        assertThat(parse(Map.of("x-qpid-maximum-delivery-count", 1)).deliveryLimit()).isZero();
        assertThat(parse(Map.of("qpid.last_value_queue", 1)).lastValueKey()).isEqualTo("qpid.LVQ_key");
    }

    @Test
    void shouldApplyThePrecedenceOfEachAlias() throws Exception {
        assertThat(parse(Map.of("qpid.max_count", 5, "x-max-length", 7)).maxMessages()).isEqualTo(7);
        assertThat(parse(Map.of("lvqKey", "a", "x-last-value-key", "b")).lastValueKey()).isEqualTo("b");
        assertThat(parse(Map.of("lvqKey", "a", "qpid.last_value_queue", 1)).lastValueKey()).isEqualTo("a");
        assertThat(parse(Map.of("qpid.priorities", 3, "x-max-priority", 7)).maxPriority()).isEqualTo(2);
    }

    @Test
    void shouldNameTheArgumentThatTheClientSent() {
        assertThatThrownBy(() -> parse(Map.of("qpid.max_count", -1))).hasMessageContaining("qpid.max_count");
        assertThatThrownBy(() -> parse(Map.of("qpid.unknown", 1))).hasMessageContaining("qpid.unknown");
        assertThatThrownBy(() -> parse(Map.of("qpid.priorities", 3, "x-max-priority", 999)))
                .hasMessageContaining("x-max-priority");
    }
}
