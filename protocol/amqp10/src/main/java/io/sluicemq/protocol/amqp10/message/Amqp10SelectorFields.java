package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Objects;
import java.util.UUID;

/**
 * Resolves selector identifiers to application-properties and JMS header fields (Jakarta Messaging §3.8.1.1), following
 * the AMQP JMS mapping. Reads in place and allocates only the result.
 */
final class Amqp10SelectorFields {

    private Amqp10SelectorFields() {}

    static Object get(Message message, String identifier) {
        return identifier.startsWith("JMS") ? ofJms(message, identifier) : property(message.header(), identifier);
    }

    private static Object ofJms(Message message, String identifier) {
        byte[] header = message.header();
        return switch (identifier) {
            case "JMSMessageID" -> id(header, MessageSectionCode.MESSAGE_ID, true);
            case "JMSCorrelationID" -> id(header, MessageSectionCode.CORRELATION_ID, false);
            case "JMSType" -> text(header, MessageSectionCode.SUBJECT);
            case "JMSPriority" -> message.priority();
            case "JMSDeliveryMode" -> message.durable() ? "PERSISTENT" : "NON_PERSISTENT";
            case "JMSTimestamp" -> integer(header, MessageSectionCode.CREATION_TIME);
            case "JMSExpiration" -> MessageFormat.jmsExpiration(
                    message, Objects.requireNonNullElse(integer(header, MessageSectionCode.ABSOLUTE_EXPIRY_TIME), 0L));
            case "JMSXGroupID" -> text(header, MessageSectionCode.GROUP_ID);
            case "JMSXGroupSeq" -> groupSequence(header);
            case "JMSXUserID" -> userId(header);
            default -> property(header, identifier);
        };
    }

    private static int field(byte[] header, int field) {
        int list = EncodedValueReader.findSection(header, MessageSectionCode.PROPERTIES);
        return list < 0 ? -1 : EncodedValueReader.field(header, list, field);
    }

    private static String text(byte[] header, int field) {
        int at = field(header, field);
        return at < 0 ? null : EncodedValueReader.text(header, at);
    }

    private static Long integer(byte[] header, int field) {
        int at = field(header, field);
        return at < 0 ? null : EncodedValueReader.integer(header, at);
    }

    /** Values of 2^31 and above wrap to negative, as in Qpid JMS. */
    private static Integer groupSequence(byte[] header) {
        int at = field(header, MessageSectionCode.GROUP_SEQUENCE);
        return at < 0 ? null : (int) EncodedValueReader.integer(header, at);
    }

    private static String userId(byte[] header) {
        int at = field(header, MessageSectionCode.USER_ID);
        return at < 0 ? null : new String(EncodedValueReader.octets(header, at), StandardCharsets.UTF_8);
    }

    /**
     * Formats an ID as Qpid JMS does (JMS mapping §3.2.1.1). Non-string IDs get a type prefix, as do message IDs that
     * do not start with {@code ID:}.
     */
    private static String id(byte[] header, int field, boolean ofMessage) {
        int at = field(header, field);
        if (at < 0) {
            return null;
        }
        int code = EncodedValueReader.code(header, at);
        if (Amqp10TypeCode.isUlong(code)) {
            return "ID:AMQP_ULONG:" + Long.toUnsignedString(EncodedValueReader.integer(header, at));
        }
        if (code == Amqp10TypeCode.UUID) {
            return "ID:AMQP_UUID:"
                    + new UUID(EncodedValueReader.longAt(header, at + 1),
                            EncodedValueReader.longAt(header, at + 1 + Long.BYTES));
        }
        if (Amqp10TypeCode.isBinary(code)) {
            return "ID:AMQP_BINARY:"
                    + HexFormat.of()
                            .withUpperCase()
                            .formatHex(header, EncodedValueReader.content(header, at),
                                    EncodedValueReader.end(header, at));
        }
        String text = EncodedValueReader.text(header, at);
        return ofMessage && !text.startsWith("ID:") ? "ID:AMQP_NO_PREFIX:" + text : text;
    }

    // ---- application-properties

    private static Object property(byte[] header, String name) {
        int map = EncodedValueReader.findSection(header, MessageSectionCode.APPLICATION_PROPERTIES);
        if (map < 0) {
            return null;
        }
        byte[] octets = null;
        int at = EncodedValueReader.firstItem(header, map);
        for (int left = EncodedValueReader.items(header, map); left > 0; left -= 2) {
            int from = EncodedValueReader.content(header, at);
            int value = EncodedValueReader.end(header, at);
            boolean named = EncodedValueReader.isAscii(header, from, value, name);
            if (!named && value - from > name.length() && !ascii(name)) {
                octets = octets == null ? name.getBytes(StandardCharsets.UTF_8) : octets;
                named = EncodedValueReader.isText(header, at, octets);
            }
            if (named) {
                return comparable(header, value);
            }
            at = EncodedValueReader.end(header, value);
        }
        return null;
    }

    private static boolean ascii(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) > 0x7F) {
                return false;
            }
        }
        return true;
    }

    /** Converts a value to a selector type: unsigned integers are widened and symbols become strings. */
    private static Object comparable(byte[] bytes, int at) {
        int code = EncodedValueReader.code(bytes, at);
        return switch (code) {
            case Amqp10TypeCode.BYTE -> bytes[at + 1];
            case Amqp10TypeCode.UBYTE, Amqp10TypeCode.SHORT -> (short) EncodedValueReader.integer(bytes, at);
            case Amqp10TypeCode.USHORT, Amqp10TypeCode.INT, Amqp10TypeCode.SMALL_INT ->
                (int) EncodedValueReader.integer(bytes, at);
            case Amqp10TypeCode.ULONG -> unsignedLong(EncodedValueReader.integer(bytes, at));
            case Amqp10TypeCode.UINT_0,
                    Amqp10TypeCode.SMALL_UINT,
                    Amqp10TypeCode.UINT,
                    Amqp10TypeCode.LONG,
                    Amqp10TypeCode.SMALL_LONG,
                    Amqp10TypeCode.ULONG_0,
                    Amqp10TypeCode.SMALL_ULONG,
                    Amqp10TypeCode.TIMESTAMP ->
                EncodedValueReader.integer(bytes, at);
            case Amqp10TypeCode.SYMBOL_8, Amqp10TypeCode.SYMBOL_32 -> EncodedValueReader.text(bytes, at);
            default -> Amqp10ValueDecoder.decode(bytes, at);
        };
    }

    private static Object unsignedLong(long bits) {
        if (bits >= 0) {
            return bits;
        }
        return (bits >>> 1) * 2.0;
    }
}
