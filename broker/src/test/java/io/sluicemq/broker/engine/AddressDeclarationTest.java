package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.store.disk.RecordVersion;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AddressDeclarationTest {

    private static final AddressSpec NEWS = new AddressSpec("news", Set.of(RoutingType.MULTICAST));

    @Test
    void shouldRefuseADeclarationUntilAllClusterMembersCanReadIt() {
        JournaledTestBroker broker = JournaledTestBroker.open(new Setup(2));
        TestClient client = broker.connect(1);
        broker.disk.setRecordVersion(RecordVersion.V1);

        assertThat(client.<Void>asks(done -> client.client.topology().declareAddress(NEWS, done)).error())
                .isInstanceOf(BrokerError.Unavailable.class);
        assertThat(client.client.addresses().addressExists("news")).isFalse();

        broker.disk.setRecordVersion(RecordVersion.V2);
        client.<Void>asks(done -> client.client.topology().declareAddress(NEWS, done)).result();

        assertThat(broker.crashAndReopen().connect(1).client.addresses().addressExists("news")).isTrue();
    }
}
