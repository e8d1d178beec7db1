package io.sluicemq.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Envelope;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DeliveryToJsonConverterTest {

    @Test
    void shouldKeepFractionsOfNumericHeaders() {
        BasicProperties properties = new BasicProperties.Builder()
                .headers(Map.of("prices", List.of(new BigDecimal("1.25"), 0.1f, 2.5, 3)))
                .build();

        assertThat(DeliveryToJsonConverter.json(new Envelope(1, false, "", "q"), properties, new byte[0])
                .at("/properties/headers/prices")).hasToString("[1.25,0.1,2.5,3]");
    }
}
