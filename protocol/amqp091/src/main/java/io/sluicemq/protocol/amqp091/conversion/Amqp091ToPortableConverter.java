package io.sluicemq.protocol.amqp091.conversion;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.api.value.Timestamp;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.api.value.UnsignedLong;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.common.conversion.DeadLetterHeaders;
import io.sluicemq.protocol.common.conversion.QpidAddressConverter;
import io.sluicemq.protocol.common.conversion.QpidBodyConverter;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** Converts an AMQP 0-9-1 message to the protocol-neutral form. */
public final class Amqp091ToPortableConverter {

    private static final String UUID_URN = "urn:uuid:";
    private static final int UUID_LENGTH = 36;
    private static final long MAX_UINT = 0xFFFF_FFFFL;

    private final Message message;
    private final BasicProperties basic;
    private final Map<Property, Object> properties = new EnumMap<>(Property.class);
    private final Map<String, Object> annotations = new LinkedHashMap<>();
    private final Map<String, Object> headers = new LinkedHashMap<>();

    private Amqp091ToPortableConverter(Message message) {
        this.message = message;
        this.basic = BasicProperties.of(message.header());
    }

    /** Converts a message; never fails. */
    public static PortableMessage of(Message message) {
        return new Amqp091ToPortableConverter(message).read();
    }

    /**
     * Returns the timestamp property, or null if it is absent or its milliseconds overflow. Its unit is seconds
     * (§4.2.5.4), but Qpid JMS 0-x, which marks each message with a destination type, sends milliseconds.
     */
    public static Instant creationTime(BasicProperties basic) {
        if (!basic.has(BasicProperty.TIMESTAMP)) {
            return null;
        }
        long value = basic.timestamp();
        if (value >= MessageConversionConstants.MIN_EPOCH_MILLIS && basic.hasHeader("JMS_QPID_DESTTYPE")) {
            return Instant.ofEpochMilli(value);
        }
        return FieldValueConverter.instant(new Timestamp(value)) instanceof Instant time ? time : null;
    }

    private PortableMessage read() {
        basic.headers().forEach(this::mapHeader);
        put(Property.MESSAGE_ID, id(basic.messageId(), MessageConversionConstants.MESSAGE_ID));
        put(Property.CORRELATION_ID, id(basic.correlationId(), MessageConversionConstants.CORRELATION_ID));
        put(Property.USER_ID, userId());
        boolean encoded = MessageConversionConstants.AMQP_1_0_BODY.equals(basic.type());
        put(Property.SUBJECT, text(encoded ? null : basic.type(), MessageConversionConstants.SUBJECT));
        put(Property.REPLY_TO,
                text(QpidAddressConverter.toPlain(basic.replyTo()), MessageConversionConstants.REPLY_TO));
        put(Property.CONTENT_TYPE, text(basic.contentType(), MessageConversionConstants.CONTENT_TYPE));
        put(Property.CONTENT_ENCODING, text(basic.contentEncoding(), MessageConversionConstants.CONTENT_ENCODING));
        put(Property.REPLY_TO_GROUP_ID, text(null, MessageConversionConstants.REPLY_TO_GROUP_ID));
        put(Property.CREATION_TIME, creationTime(basic));
        readGroup();
        annotate(PortableMessage.APP_ID, basic.appId());
        annotate(MessageConversionConstants.CLUSTER_ID, basic.clusterId());
        Body.Data data = new Body.Data(message.body());
        Body body = encoded ? new Body.Encoded(data) : QpidBodyConverter.decode(data, properties, annotations);
        return new PortableMessage(
                basic.has(BasicProperty.PRIORITY) ? basic.priority() : null,
                properties,
                annotations,
                headers,
                message.format().deaths(message),
                body);
    }

    private void put(Property property, Object value) {
        if (value != null) {
            properties.put(property, value);
        }
    }

    private void annotate(String name, String value) {
        if (value != null) {
            annotations.put(name, value);
        }
    }

    /** Headers that start with {@code x-} are infrastructure metadata and become annotations. */
    private void mapHeader(String name, Object value) {
        if (DeadLetterHeaders.isHistory(name)) {
            return;
        }
        if (name.equals("CC") && value instanceof List<?>) {
            annotations.put(PortableMessage.CC, FieldValueConverter.toPortable(value));
        } else if (name.startsWith("x-")) {
            annotations.put(name, FieldValueConverter.toPortable(value));
        } else {
            headers.put(name, FieldValueConverter.toPortable(value));
        }
    }

    /** An id that is not text, or is too long for a property, is carried in a separate header. */
    private Object id(String text, String header) {
        Object value = annotations.get(header);
        if (text == null) {
            if (value instanceof Binary || value instanceof String) {
                annotations.remove(header);
                return value;
            }
            return null;
        }
        if (value instanceof Long number && Long.toUnsignedString(number).equals(text)) {
            annotations.remove(header);
            return new UnsignedLong(number);
        }
        if (text.length() == UUID_URN.length() + UUID_LENGTH && text.startsWith(UUID_URN)) {
            String digits = text.substring(UUID_URN.length());
            UUID uuid = uuid(digits);
            return uuid != null && uuid.toString().equals(digits) ? uuid : text;
        }
        return text;
    }

    private static UUID uuid(String text) {
        try {
            return UUID.fromString(text);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    private Object userId() {
        if (basic.userId() != null) {
            return new Binary(basic.userId().getBytes(StandardCharsets.UTF_8));
        }
        return annotations.get(MessageConversionConstants.USER_ID) instanceof Binary
                ? annotations.remove(MessageConversionConstants.USER_ID)
                : null;
    }

    private String text(String text, String header) {
        if (text == null && annotations.get(header) instanceof String longer) {
            annotations.remove(header);
            return longer;
        }
        return text;
    }

    private void readGroup() {
        if (headers.get(MessageConversionConstants.GROUP_ID) instanceof String group) {
            headers.remove(MessageConversionConstants.GROUP_ID);
            properties.put(Property.GROUP_ID, group);
        }
        Object sequence = headers.get(MessageConversionConstants.GROUP_SEQUENCE);
        long number =
                switch (sequence) {
                    case Integer value -> Integer.toUnsignedLong(value);
                    case Long value -> value;
                    case UnsignedInteger value -> value.value();
                    case null, default -> -1;
                };
        if (number >= 0 && number <= MAX_UINT) {
            headers.remove(MessageConversionConstants.GROUP_SEQUENCE);
            properties.put(Property.GROUP_SEQUENCE, new UnsignedInteger.OfInt(number));
        }
    }
}
