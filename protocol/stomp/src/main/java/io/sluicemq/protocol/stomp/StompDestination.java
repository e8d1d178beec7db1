package io.sluicemq.protocol.stomp;

import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.base.KeyOrder;
import io.sluicemq.protocol.common.address.DestinationSyntax;
import io.sluicemq.protocol.common.conversion.QpidAddressConverter;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A destination in the syntax of any dialect.
 *
 * @param key the routing or binding key for an exchange; otherwise null
 */
record StompDestination(Kind kind, String name, @Nullable String key) implements Comparable<StompDestination> {

    enum Kind {
        QUEUE("/queue/"),
        TOPIC("/topic/"),
        EXCHANGE("/exchange/"),
        /** A queue that is never created. */
        EXISTING_QUEUE("/amq/queue/"),
        /** The connection's own name for a temporary queue, which is created on first use. */
        TEMPORARY_QUEUE("/temp-queue/"),
        TEMPORARY_TOPIC("/temp-topic/"),
        /** The broker's name of a temporary queue, as other clients see it. */
        REMOTE_QUEUE("/remote-temp-queue/", "/reply-queue/"),
        REMOTE_TOPIC("/remote-temp-topic/"),
        /** An address that may be of either type. */
        BARE("");

        private final List<String> prefixes;

        Kind(String... prefixes) {
            this.prefixes = List.of(prefixes);
        }

        String prefix() {
            return prefixes.getFirst();
        }
    }

    private static final List<Kind> KINDS = List.of(Kind.values());

    static StompDestination parse(String text) {
        for (Kind kind : KINDS) {
            for (String prefix : kind.prefixes) {
                if (text.startsWith(prefix)) {
                    return parse(kind, text.substring(prefix.length()));
                }
            }
        }
        throw new IllegalStateException("every text is a bare name");
    }

    /** RabbitMQ's own prefixes escape a slash in a name. */
    private static StompDestination parse(Kind kind, String name) {
        if (kind != Kind.EXCHANGE) {
            return new StompDestination(kind, kind == Kind.EXISTING_QUEUE ? name.replace("%2F", "/") : name, null);
        }
        String[] parts = name.split("/", 2);
        return new StompDestination(kind, parts[0].replace("%2F", "/"),
                parts.length == 1 ? "" : parts[1].replace("%2F", "/"));
    }

    /**
     * Parses a destination that may be a comma-separated list, as in ActiveMQ. A part without a prefix has the kind of
     * the first.
     *
     * @param routingType Artemis' header for the type of a bare name, or null
     * @throws StompException if a name is empty or too long, or there are too many
     */
    static List<StompDestination> parseList(String text, @Nullable String routingType) {
        Kind bare = switch (routingType) {
            case null -> Kind.BARE;
            case "ANYCAST" -> Kind.QUEUE;
            case "MULTICAST" -> Kind.TOPIC;
            default -> throw new StompException("a routing type must be ANYCAST or MULTICAST");
        };
        Kind first = parse(text).kind();
        String[] parts = first == Kind.QUEUE || first == Kind.TOPIC ? text.split(",", -1) : new String[] {text};
        if (parts.length > DestinationSyntax.MAX_PARTS) {
            throw new StompException("a destination has more than " + DestinationSyntax.MAX_PARTS + " names");
        }
        return Stream.of(parts).map(part -> parse(parts.length == 1 ? part : part.trim()))
                .map(part -> part.kind == Kind.BARE ? parse(first == Kind.BARE ? bare : first, part.name) : part)
                .map(StompDestination::validated)
                .distinct()
                .toList();
    }

    /** Returns the destination of a JMS client or, with {@code /exchanges/}, of an AMQP client. */
    static StompDestination ofReplyTo(String address, boolean declaredTopic) {
        QpidAddressConverter.Route route = QpidAddressConverter.toRoute(address, declaredTopic);
        return switch (route.exchange()) {
            case "" -> new StompDestination(route.key().startsWith("amq.") ? Kind.REMOTE_QUEUE : Kind.QUEUE,
                    route.key(), null);
            case AddressOperations.TOPIC_EXCHANGE -> new StompDestination(Kind.TOPIC, route.key(), null);
            case String name when name.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX) ->
                new StompDestination(Kind.REMOTE_TOPIC, name, null);
            case String name -> new StompDestination(Kind.EXCHANGE, name, route.key());
        };
    }

    StompDestination validated() {
        if (name.isEmpty() || !PublishDestination.fits(name) || (key != null && !PublishDestination.fits(key))) {
            throw new StompException("a destination must have 1 to " + PublishDestination.MAX_KEY_BYTES + " bytes");
        }
        return this;
    }

    /** Returns whether a subscription to this name receives several topics. */
    boolean isTopicPattern() {
        return (kind == Kind.TOPIC || kind == Kind.BARE) && DestinationSyntax.isWildcard(name.replace('#', '*'));
    }

    boolean isTopic() {
        return kind == Kind.TOPIC || kind == Kind.TEMPORARY_TOPIC || kind == Kind.REMOTE_TOPIC;
    }

    boolean isTemporary() {
        return kind == Kind.TEMPORARY_QUEUE || kind == Kind.TEMPORARY_TOPIC;
    }

    boolean isRemote() {
        return kind == Kind.REMOTE_QUEUE || kind == Kind.REMOTE_TOPIC;
    }

    @Override
    public String toString() {
        boolean escaped = kind == Kind.EXCHANGE || kind == Kind.EXISTING_QUEUE;
        return kind.prefix() + (escaped ? name.replace("/", "%2F") : name)
                + (key == null || key.isEmpty() ? "" : "/" + key);
    }

    @Override
    public int compareTo(StompDestination other) {
        return KeyOrder.compareComponents(this, other);
    }
}
