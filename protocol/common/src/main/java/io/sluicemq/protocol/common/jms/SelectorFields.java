package io.sluicemq.protocol.common.jms;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.api.value.CodePoint;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.api.value.Symbol;
import io.sluicemq.api.value.Timestamp;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.api.value.UnsignedLong;
import io.sluicemq.protocol.common.address.JmsDestination;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The one table of selector identifiers (Jakarta Messaging §3.8.1.1). Any other name is an application header. */
final class SelectorFields<H> {

    /** A lookup searches the encoded header, so it is cheaper to decode all of it for more names than this. */
    private static final int MAX_SEARCHES = 8;

    private final JmsMessageFormat<H> format;
    private final Message message;
    private final H header;

    private int searches;
    private @Nullable Map<String, @Nullable Object> decoded;

    SelectorFields(JmsMessageFormat<H> format, Message message) {
        this.format = format;
        this.message = message;
        this.header = format.view(message.header());
    }

    /** Implements {@link MessageFormat#selectorValue}. */
    @Nullable
    Object get(String identifier) {
        return switch (identifier) {
            case "JMSMessageID" -> JmsMessageIds.messageId(format.field(header, Property.MESSAGE_ID));
            case "JMSCorrelationID" -> JmsMessageIds.correlationId(format.field(header, Property.CORRELATION_ID));
            case "JMSType" -> format.field(header, Property.SUBJECT);
            case "JMSPriority" ->
                Objects.requireNonNullElse(format.priority(header), PortableMessage.DEFAULT_JMS_PRIORITY);
            case "JMSDeliveryMode" -> message.durable() ? "PERSISTENT" : "NON_PERSISTENT";
            case "JMSTimestamp" -> JmsRules.epochMillis(format.field(header, Property.CREATION_TIME));
            case "JMSExpiration" -> expiration(message, format.field(header, Property.EXPIRY_TIME));
            case JmsRules.USER_ID, JmsRules.VALIDATED_USER -> JmsRules.userName(format.field(header, Property.USER_ID));
            case JmsRules.GROUP_ID -> format.field(header, Property.GROUP_ID) instanceof String group
                    ? group
                    : applicationHeader(identifier);
            // Values of 2^31 and above wrap to negative, as in the JMS clients.
            case JmsRules.GROUP_SEQUENCE -> format.field(header, Property.GROUP_SEQUENCE) instanceof UnsignedInteger n
                    ? (Object) (int) n.value()
                    : applicationHeader(identifier);
            case "AMQAddress" -> address(message);
            case "AMQSize", "HQSize" -> message.headerBytes() + message.bodyBytes();
            default -> applicationHeader(identifier);
        };
    }

    @Nullable
    Object standardProperty(Property property) {
        return comparable(format.field(header, property));
    }

    @Nullable
    Object applicationHeader(String name) {
        if (searches++ == MAX_SEARCHES) {
            decoded = format.allApplicationHeaders(header);
        }
        return comparable(decoded == null ? format.applicationHeader(header, name) : decoded.get(name));
    }

    /**
     * Returns epoch milliseconds, or 0 if the message has no time-to-live. The value is null while it is unknown,
     * because the sender set only a time-to-live and no queue has the message.
     */
    private static @Nullable Long expiration(Message message, @Nullable Object declared) {
        if (message.ttlMillis() == Message.NO_TTL) {
            return 0L;
        }
        if (JmsRules.epochMillis(declared) > 0) {
            return JmsRules.epochMillis(declared);
        }
        return message.publishedMillis() == 0 ? null : message.publishedMillis() + message.ttlMillis();
    }

    /** Qpid JMS 0-x sends to a queue through {@code amq.direct}. */
    private static String address(Message message) {
        return message.exchange().equals("amq.direct") && !message.routingKey().isEmpty()
                ? message.routingKey()
                : JmsDestination.ofRoute(message.exchange(), message.routingKey()).name();
    }

    /** Converts a value to the closest JMS type. A value without one, such as a list, matches no comparison. */
    private static @Nullable Object comparable(@Nullable Object value) {
        return switch (value) {
            case String text -> text;
            case UnsignedInteger.OfByte number -> (short) number.value();
            case UnsignedInteger.OfShort number -> (int) number.value();
            case UnsignedInteger.OfInt number -> number.value();
            case UnsignedLong(long bits) -> bits >= 0 ? (Object) bits : (Object) ((bits >>> 1) * 2.0);
            case BigDecimal number -> number.doubleValue();
            case Instant time -> time.toEpochMilli();
            case Timestamp time -> comparable(FieldValueConverter.instant(time));
            case Symbol _,UUID _,CodePoint _ -> FieldValueConverter.toField(value, 1);
            case null, default -> value;
        };
    }
}
