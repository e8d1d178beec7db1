package io.sluicemq.protocol.amqp091;

import java.util.LinkedHashMap;
import java.util.Map;

/** The server properties sent in connection.start. */
final class ServerProperties {

    /** Qpid JMS uses exchange.bound only if the product name contains "qpid". Other clients ignore the name. */
    private static final String PRODUCT = "SluiceMQ (with Qpid extensions)";

    private ServerProperties() {}

    static Map<String, Object> of(String version) {
        Map<String, Object> capabilities = new LinkedHashMap<>();
        capabilities.put("publisher_confirms", true);
        capabilities.put("exchange_exchange_bindings", true);
        capabilities.put("basic.nack", true);
        capabilities.put("consumer_cancel_notify", true);
        capabilities.put("connection.blocked", true);
        capabilities.put("consumer_priorities", true);
        capabilities.put("authentication_failure_close", true);
        capabilities.put("per_consumer_qos", true);
        capabilities.put("direct_reply_to", true);
        Map<String, Object> properties = new LinkedHashMap<>();
        properties.put("capabilities", capabilities);
        properties.put("product", PRODUCT);
        properties.put("version", version);
        properties.put("platform", "Java");
        properties.put("qpid.queue_lifetime_supported", "true");
        properties.put("qpid.confirmed_publish_supported", "true");
        return properties;
    }
}
