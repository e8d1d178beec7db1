package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.session.SessionTopology;
import io.sluicemq.store.disk.RecordVersion;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The features without an older record are refused while a cluster member reads only record version 1. */
class RecordVersionTest {
    private final JournaledTestBroker broker = JournaledTestBroker.open(new Setup(2));
    private final TestClient client = broker.connect(0);
    private final SessionTopology topology = (SessionTopology) client.client.topology();

    private void assertRefusedUntilUpgraded(Consumer<Callback<Void>> request) {
        broker.disk.setRecordVersion(RecordVersion.V1);
        assertThat(client.<Void>asks(request::accept).error().toString()).contains("record version 2");
        broker.disk.setRecordVersion(RecordVersion.V2);
        client.<Void>asks(request::accept).result();
    }

    @Test
    void shouldRefuseToPauseADurableQueue() {
        client.declaresDurable("q", Map.of());
        assertRefusedUntilUpgraded(done -> topology.pauseQueue("q", true, done));
    }

    @Test
    void shouldRefuseToDeclareAnAddress() {
        assertRefusedUntilUpgraded(
                done -> topology.declareAddress(new AddressSpec("a", Set.of(RoutingType.MULTICAST)), done));
    }

    @Test
    void shouldRefuseADurableExchangeOfANewType() {
        var spec = new ExchangeSpec("x", "x-consistent-hash", true, false, false, Map.of());
        assertRefusedUntilUpgraded(done -> topology.declareExchange(spec, done));
    }
}
