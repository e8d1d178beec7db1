package io.sluicemq.api.topology;

import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.value.FieldValueConverter;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The exchange and routing key that an address resolves to. As a {@link Route}, it never changes.
 *
 * @param exchange the exchange name; empty for the default exchange
 * @param routingKey the fixed routing key; null to use each message's subject
 * @param scope the value for each message's {@link Message#scope}
 */
public record PublishDestination(
        String exchange, @Nullable String routingKey, UnroutableOutcome unroutable, AddressScope scope)
        implements Route {

    /** The maximum routing key length in UTF-8 bytes, as in AMQP 0-9-1. */
    public static final int MAX_KEY_BYTES = 255;

    /** The maximum length of the routing and binding keys of MQTT clients, in UTF-8 bytes (MQTT 5.0 §4.7.3). */
    public static final int MAX_TOPIC_BYTES = 0xFFFF;

    /** The outcome for a message that reaches no queue. */
    public enum UnroutableOutcome {
        /** Accepted: a topic need not have subscribers. */
        ACCEPTED,
        /** Released, as RabbitMQ does for {@code /exchanges/} addresses. */
        RELEASED,
        /** Rejected as not found: the queue was deleted. */
        NOT_FOUND
    }

    public PublishDestination(String exchange, @Nullable String routingKey, UnroutableOutcome unroutable) {
        this(exchange, routingKey, unroutable, AddressScope.NONE);
    }

    public static PublishDestination queue(String name) {
        return new PublishDestination("", name, UnroutableOutcome.NOT_FOUND);
    }

    @Override
    public PublishDestination current() {
        return this;
    }

    @Override
    public boolean isValid() {
        return true;
    }

    /** Returns the routing key for a message, or null if the subject is too long. The subject may be null. */
    public @Nullable String keyOf(@Nullable String subject) {
        if (routingKey != null) {
            return routingKey;
        }
        if (subject == null) {
            return "";
        }
        return fits(subject) ? subject : null;
    }

    /** Whether a text is short enough for a routing key, or for the name of a queue or an exchange. */
    public static boolean fits(String text) {
        return FieldValueConverter.fitsShortString(text);
    }

    /** Whether a key is short enough for a cache whose entries have a fixed charge, or none. */
    public static boolean isCacheable(String key) {
        return key.length() <= MAX_KEY_BYTES;
    }

    /** Returns the longest prefix of whole characters that {@link #fits}. */
    public static String truncate(String key) {
        if (fits(key)) {
            return key;
        }
        CharBuffer rest = CharBuffer.wrap(key);
        StandardCharsets.UTF_8.newEncoder().encode(rest, ByteBuffer.allocate(MAX_KEY_BYTES), true);
        return key.substring(0, rest.position());
    }
}
