package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AddressDeclarationTest {

    private static final AddressSpec NEWS = new AddressSpec("news", Set.of(RoutingType.MULTICAST));

    @Test
    void shouldRecoverADeclaration() {
        JournaledTestBroker broker = JournaledTestBroker.open(new Setup(2));
        TestClient client = broker.connect(1);
        assertThat(client.client.addresses().addressExists("news")).isFalse();

        client.<Void>asks(done -> client.client.topology().declareAddress(NEWS, done)).result();

        assertThat(broker.crashAndReopen().connect(1).client.addresses().addressExists("news")).isTrue();
    }
}
