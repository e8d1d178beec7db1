package io.sluicemq.embedding;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.sluicemq.junit.SluiceMQExtension;
import io.sluicemq.junit.TestBroker;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@Tag("full")
class LoginTest {

    @RegisterExtension
    static final SluiceMQExtension BROKER =
            SluiceMQExtension.with(options -> options.virtualHosts("orders").user("shop", "secret"));

    @Test
    void shouldLogIn(TestBroker broker) throws Exception {
        new Shop(broker.amqpUri("shop", "secret", "orders")).order("one tea");
        assertEquals(1, broker.counters().readyMessages());
    }
}
