package io.sluicemq.protocol.amqp091;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/**
 * The client properties from connection.start-ok that affect how the broker treats the client.
 *
 * @param product the product name and version; empty if unknown
 * @param connectionName the application's name for the connection; empty if none
 * @param capabilities RabbitMQ's capabilities table
 * @param qpidJms whether the client is Qpid JMS for AMQP 0-x, which uses absolute expirations and channel-wide qos
 * @param supportsFlow whether the client is known to stop publishing on channel.flow
 */
record Amqp091ClientCapabilities(
        String product, String connectionName, Map<?, ?> capabilities, boolean qpidJms, boolean supportsFlow) {

    /** Used until connection.start-ok has been received. */
    static final Amqp091ClientCapabilities UNKNOWN = new Amqp091ClientCapabilities("", "", Map.of(), false, false);

    private static final long MAX_RETAINED_BYTES = 8192;
    private static final long VALUE_BYTES = 64;

    /** Omits the largest properties beyond 8 KiB of heap, because they are held before the client has logged in. */
    static Map<String, Object> truncate(Map<String, Object> properties) {
        Map<String, Long> sizes = new HashMap<>();
        properties.forEach((name, value) -> sizes.put(name, heapBytes(name) + heapBytes(value)));
        Map<String, Object> kept = new LinkedHashMap<>(properties);
        long total = 0;
        for (String name : properties.keySet().stream().sorted(Comparator.comparing(sizes::get)).toList()) {
            total += sizes.get(name);
            if (total > MAX_RETAINED_BYTES) {
                kept.remove(name);
            }
        }
        return new LinkedHashMap<>(kept); // a copy has no oversized table
    }

    private static long heapBytes(Object value) {
        return VALUE_BYTES + switch (value) {
            case CharSequence text -> text.length();
            case Collection<?> items -> items.stream().mapToLong(Amqp091ClientCapabilities::heapBytes).sum();
            case Map<?, ?> map -> heapBytes(map.keySet()) + heapBytes(map.values());
            case null, default -> 0L;
        };
    }

    static Amqp091ClientCapabilities of(Map<String, Object> properties) {
        String product = text(properties, "product");
        String version = text(properties, "version");
        boolean qpid = product.toLowerCase(Locale.ROOT).contains("qpid")
                || properties.containsKey("qpid.client_process")
                || properties.containsKey("qpid.client_pid");
        String platform = text(properties, "platform");
        boolean rabbit = product.equals("RabbitMQ") && (platform.startsWith("Java") || platform.startsWith(".NET"));
        Map<?, ?> capabilities = properties.get("capabilities") instanceof Map<?, ?> map ? map : Map.of();
        return new Amqp091ClientCapabilities(
                version.isEmpty() ? product : product + " " + version,
                text(properties, "connection_name"),
                capabilities,
                qpid,
                qpid || rabbit);
    }

    private static String text(Map<String, Object> properties, String name) {
        return properties.get(name) instanceof String text ? text : "";
    }

    /**
     * Whether the client expects basic.qos to limit the whole channel, including running consumers, as the
     * specification defines. Kombu and Celery (py-amqp) expect that of every broker that is not named RabbitMQ.
     */
    boolean expectsChannelQos() {
        return qpidJms || product.startsWith("py-amqp");
    }

    boolean supports(String capability) {
        return Boolean.TRUE.equals(capabilities.get(capability));
    }
}
