package io.sluicemq.protocol.amqp10.terminus;

import static io.sluicemq.api.topology.RoutingType.ANYCAST;
import static io.sluicemq.api.topology.RoutingType.MULTICAST;

import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.PercentEncoding;
import org.jspecify.annotations.Nullable;

/**
 * A parsed source or target address. The supported forms are:
 *
 * <pre>
 * name                                an address; a capability gives its routing type
 * queue://name, topic://name          the same as with a capability
 * /queues/:queue                      RabbitMQ 4: a queue that exists
 * /exchanges/:exchange[/:key]         RabbitMQ 4: an exchange with a fixed key, empty if not given
 * /queue/name                         RabbitMQ before 4: a queue
 * /amq/queue/name                     RabbitMQ before 4: a queue that exists
 * /topic/key                          RabbitMQ before 4: a key of amq.topic
 * /exchange/name[/key]                RabbitMQ before 4: an exchange with a key, the message's subject if not given
 * </pre>
 *
 * <p>The parts of {@code /queues/} and {@code /exchanges/} are percent-encoded UTF-8.
 */
sealed interface LinkAddress {

    /** A name that the broker resolves. */
    record Named(Destination destination) implements LinkAddress {}

    /**
     * @param key the routing or binding key; null to route by subject or to bind to all keys
     * @param rabbit whether the address uses the RabbitMQ 4 syntax
     */
    record Exchange(String name, @Nullable String key, boolean rabbit) implements LinkAddress {}

    record Invalid(String reason) implements LinkAddress {}

    static LinkAddress parse(String text, DestinationKind kind) {
        LinkAddress address = read(text, kind);
        return switch (address) {
            case Named named -> checked(address, named.destination().name());
            case Exchange exchange -> exchange.key() != null && !PublishDestination.fits(exchange.key())
                    ? new Invalid("the routing key is longer than " + PublishDestination.MAX_KEY_BYTES + " bytes")
                    : checked(address, exchange.name());
            case Invalid invalid -> invalid;
        };
    }

    private static LinkAddress checked(LinkAddress address, String name) {
        if (name.isEmpty()) {
            return new Invalid("the address has an empty name");
        }
        if (!PublishDestination.fits(name)) {
            return new Invalid("the address name is longer than " + PublishDestination.MAX_KEY_BYTES + " bytes");
        }
        return address;
    }

    private static LinkAddress read(String text, DestinationKind kind) {
        if (path(text) instanceof LinkAddress form) {
            return form;
        }
        if (text.startsWith("queue://")) {
            return new Named(Destination.address(text.substring(8), ANYCAST));
        }
        if (text.startsWith("topic://")) {
            return new Named(Destination.address(text.substring(8), MULTICAST));
        }
        return switch (kind) {
            case ANY -> new Named(Destination.address(text, null));
            case QUEUE -> new Named(Destination.address(text, ANYCAST));
            case TEMPORARY_QUEUE -> new Named(Destination.exact(text, ANYCAST));
            case TOPIC -> new Named(Destination.address(text, MULTICAST));
            case TEMPORARY_TOPIC -> new Named(Destination.exact(text, MULTICAST));
        };
    }

    /** Parses a RabbitMQ-style address; returns null for any other form. */
    private static @Nullable LinkAddress path(String text) {
        if (text.startsWith("/queues/")) {
            String queue = text.substring(8);
            String name = PercentEncoding.decode(queue);
            return queue.indexOf('/') >= 0 || name == null
                    ? malformed(text)
                    : new Named(Destination.exact(name, ANYCAST));
        }
        if (text.startsWith("/exchanges/")) {
            String rest = text.substring(11);
            int slash = rest.indexOf('/');
            String name = PercentEncoding.decode(slash < 0 ? rest : rest.substring(0, slash));
            String key = slash < 0 ? "" : PercentEncoding.decode(rest.substring(slash + 1));
            return name == null || key == null || slash != rest.lastIndexOf('/')
                    ? malformed(text)
                    : new Exchange(name, key, true);
        }
        if (text.startsWith("/queue/")) {
            return new Named(Destination.address(text.substring(7), ANYCAST));
        }
        if (text.startsWith("/amq/queue/")) {
            return new Named(Destination.exact(text.substring(11), ANYCAST));
        }
        if (text.startsWith("/topic/")) {
            return new Exchange(AddressOperations.TOPIC_EXCHANGE, text.substring(7), false);
        }
        if (text.startsWith("/exchange/")) {
            String rest = text.substring(10);
            int slash = rest.indexOf('/');
            return slash < 0
                    ? new Exchange(rest, null, false)
                    : new Exchange(rest.substring(0, slash), rest.substring(slash + 1), false);
        }
        return null;
    }

    private static Invalid malformed(String text) {
        return new Invalid("'" + text + "' is not of the form /queues/:queue, /exchanges/:exchange or"
                + " /exchanges/:exchange/:routing-key with percent-encoded parts");
    }
}
