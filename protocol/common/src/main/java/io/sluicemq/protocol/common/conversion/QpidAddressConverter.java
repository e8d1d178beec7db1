package io.sluicemq.protocol.common.conversion;

import java.net.URLDecoder;
import java.net.URLEncoder;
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
        return "/exchanges/" + encoded(parts[0]) + (key.isEmpty() ? "" : "/" + encoded(key));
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

    private static String encoded(String segment) {
        return URLEncoder.encode(segment, StandardCharsets.UTF_8).replace("+", "%20");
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
