package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.Map;
import org.junit.jupiter.api.Test;

class Amqp091ClientCapabilitiesTest {

    @Test
    void shouldOmitOnlyOversizedClientProperties() {
        Map<String, Object> properties = Map.of(
                "product", "p", "capabilities", Map.of("basic.nack", true), "big", Collections.nCopies(3000, Map.of()));
        assertThat(Amqp091ClientCapabilities.truncate(properties)).containsOnlyKeys("product", "capabilities");
    }
}
