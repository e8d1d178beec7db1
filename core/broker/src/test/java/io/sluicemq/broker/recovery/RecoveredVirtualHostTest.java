package io.sluicemq.broker.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.journal.TopologyRecord.Bound;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RecoveredVirtualHostTest {

    private final RecoveredVirtualHost host = new RecoveredVirtualHost();

    @Test
    void shouldNotPassBindingsOfDeletedQueueToItsSuccessor() {
        RecoveredQueue deleted = queue(1);
        host.declared(deleted);
        host.bound(binding("stale"));
        host.bound(binding("repeated"));
        host.deleted(deleted);
        host.bound(binding("raced-with-deletion"));

        host.declared(queue(2));
        host.bound(binding("repeated"));

        assertThat(host.bindings()).containsExactly(binding("repeated"));
    }

    private static RecoveredQueue queue(long id) {
        return new RecoveredQueue("/", id, new QueueSpec("orders", true, false, false, Map.of()), null, null, "", false,
                null);
    }

    private static Bound binding(String key) {
        return new Bound("/", "amq.direct", "orders", false, key, Map.of(), null);
    }
}
