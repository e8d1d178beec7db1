package io.sluicemq.bench;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The protocol and client library used by a benchmark. */
public enum BenchmarkProtocol {
    /** AMQP 0-9-1 with the RabbitMQ Java client. */
    AMQP091,
    /** AMQP 1.0 with Qpid JMS. */
    AMQP10,
    /** AMQP 0-10 with Qpid JMS 0-x. */
    AMQP010,
    /** Core with the Artemis JMS client. */
    CORE,
    /** OpenWire with the ActiveMQ client. */
    OPENWIRE,
    /** STOMP 1.2 with a built-in client. */
    STOMP,
    /** MQTT 3.1.1 with a built-in client. */
    MQTT;

    /** Returns whether the distribution contains the client library. */
    public boolean isBundled() {
        return this == AMQP091 || this == AMQP10 || this == STOMP || this == MQTT;
    }

    /** Returns the client. {@code libraries} is the directory of its JARs, or null if it is bundled. */
    public LoadGeneratorClient.Factory client(@Nullable Path libraries) {
        return switch (this) {
            case AMQP091 -> Amqp091LoadClient::new;
            case MQTT -> MqttLoadClient::new;
            case STOMP -> StompLoadClient::new;
            case AMQP10, AMQP010, CORE, OPENWIRE ->
                (plan, failure) -> new JmsLoadClient(this, libraries, plan, failure);
        };
    }
}
