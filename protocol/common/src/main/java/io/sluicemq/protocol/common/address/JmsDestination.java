package io.sluicemq.protocol.common.address;

import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.topology.AddressOperations;

/** A destination as a JMS client names it, without protocol-specific prefixes. */
public record JmsDestination(String name, boolean topic, boolean temporary) {

    // The bits of a destination's kind.
    private static final int TOPIC = 1;
    private static final int TEMPORARY = 2;

    /** The inverse of {@link #kind}. */
    public static JmsDestination ofKind(String name, int kind) {
        return new JmsDestination(name, (kind & TOPIC) != 0, (kind & TEMPORARY) != 0);
    }

    /** Returns the queue or topic to which a message with this route was sent. */
    public static JmsDestination ofRoute(String exchange, String routingKey) {
        boolean byKey = exchange.isEmpty() || exchange.equals(AddressOperations.TOPIC_EXCHANGE);
        return new JmsDestination(byKey ? routingKey : exchange, !exchange.isEmpty(), false);
    }

    /** Returns the code for {@link PortableMessage#JMS_REPLY_TO}. */
    public byte kind() {
        return (byte) ((topic ? TOPIC : 0) | (temporary ? TEMPORARY : 0));
    }
}
