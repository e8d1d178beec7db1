package io.sluicemq.protocol.common.jms;

import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.UnsignedLong;
import java.util.HexFormat;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The text by which JMS applications know a message or correlation ID (AMQP JMS mapping, §3.2.1.1). */
public final class JmsMessageIds {
    private static final String TYPED = "ID:AMQP_";

    private JmsMessageIds() {}

    /** Returns the JMSMessageID, which always starts with {@code ID:} (Jakarta Messaging §3.4.3). */
    public static @Nullable String messageId(@Nullable Object id) {
        return id instanceof String text && !text.startsWith("ID:") ? TYPED + "NO_PREFIX:" + text : correlationId(id);
    }

    /** Returns the JMSCorrelationID, which has a prefix only if the ID is not a string. */
    public static @Nullable String correlationId(@Nullable Object id) {
        return switch (id) {
            case null -> null;
            case UnsignedLong number -> TYPED + "ULONG:" + number;
            case UUID uuid -> TYPED + "UUID:" + uuid;
            case Binary binary -> TYPED + "BINARY:" + HexFormat.of().withUpperCase().formatHex(binary.bytes());
            default -> id.toString();
        };
    }

    /** The inverse of both. A text that is not a valid typed ID stays as it is. */
    public static Object parse(String text) {
        int colon = text.startsWith(TYPED) ? text.indexOf(':', TYPED.length()) : -1;
        if (colon < 0) {
            return text;
        }
        String value = text.substring(colon + 1);
        try {
            return switch (text.substring(TYPED.length(), colon)) {
                case "NO_PREFIX" -> value;
                case "ULONG" -> new UnsignedLong(Long.parseUnsignedLong(value));
                case "UUID" -> UUID.fromString(value);
                case "BINARY" -> new Binary(HexFormat.of().parseHex(value));
                default -> text;
            };
        } catch (IllegalArgumentException e) {
            return text;
        }
    }
}
