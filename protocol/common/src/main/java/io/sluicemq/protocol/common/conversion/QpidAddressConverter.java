package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.base.PercentEncoding;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Converts reply-to addresses for use by other clients. Qpid JMS 0-x sends binding URLs:
 *
 * <pre>
 *  class "://" exchange "/" [routing key] "/" [queue] [ "?" option "='" value "'" { "&amp;" ... } ]
 * </pre>
 */
public final class QpidAddressConverter {

    private static final String KEY = "routingkey='";
    private static final String EXCHANGES = "/exchanges/";

    public record Route(String exchange, String key) {}

    private QpidAddressConverter() {}

    /** Converts a binding URL to a queue name or a RabbitMQ 4 exchange address. Other values are unchanged. */
    public static @Nullable String toPlain(@Nullable String address) {
        if (address == null) {
            return null;
        }
        int scheme = address.indexOf("://");
        if (scheme <= 0) {
            return address;
        }
        int options = address.indexOf('?', scheme);
        String[] parts =
                address.substring(scheme + 3, options < 0 ? address.length() : options).split("/", -1);
        if (parts.length != 3) {
            return address;
        }
        String key = parts[1].isEmpty() ? option(address, options) : parts[1];
        boolean queues = parts[0].isEmpty() || parts[0].equals("amq.direct");
        if (queues) {
            String queue = parts[2].isEmpty() ? key : parts[2];
            return queue.isEmpty() ? address : queue;
        }
        return toPlain(parts[0], key);
    }

    /** Converts an exchange and routing key to a queue name or a RabbitMQ 4 exchange address. */
    public static String toPlain(String exchange, String key) {
        if (exchange.isEmpty() || exchange.equals("amq.direct")) {
            return key;
        }
        return EXCHANGES + PercentEncoding.encode(exchange) + (key.isEmpty() ? "" : "/" + PercentEncoding.encode(key));
    }

    /** The inverse of {@link #toPlain(String, String)}. A bare name is a queue, unless {@code topic} is set. */
    public static Route toRoute(String address, boolean topic) {
        if (address.startsWith(EXCHANGES)) {
            String[] parts = address.substring(EXCHANGES.length()).split("/", 2);
            return new Route(decoded(parts[0]), parts.length == 1 ? "" : decoded(parts[1]));
        }
        if (address.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)) {
            return new Route(address, "");
        }
        return topic ? new Route(AddressOperations.TOPIC_EXCHANGE, address) : new Route("", fromAddress(address));
    }

    private static String decoded(String segment) {
        try {
            return URLDecoder.decode(segment.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return segment; // not percent-encoded
        }
    }

    /**
     * Returns the queue that a routing key of the default exchange names. A RabbitMQ client replies by using the
     * reply-to property as that key, so the key may be the binding URL of a queue.
     */
    public static String toQueueName(String routingKey) {
        return routingKey.startsWith("direct://amq.direct/") || routingKey.startsWith("direct:///")
                ? Objects.requireNonNull(toPlain(routingKey))
                : routingKey;
    }

    private static String option(String address, int options) {
        int from = options < 0 ? -1 : address.indexOf(KEY, options);
        int to = from < 0 ? -1 : address.indexOf('\'', from + KEY.length());
        return to < 0 ? "" : address.substring(from + KEY.length(), to);
    }

    /** Extracts the name from a RabbitMQ 4 address {@code /queues/name}. Other values are unchanged. */
    public static String fromAddress(String address) {
        String prefix = "/queues/";
        if (!address.startsWith(prefix) || address.indexOf('/', prefix.length()) >= 0) {
            return address;
        }
        try {
            return URLDecoder.decode(
                    address.substring(prefix.length()).replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return address;
        }
    }
}
