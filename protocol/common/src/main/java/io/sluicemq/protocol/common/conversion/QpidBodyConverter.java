package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.message.PortableMessage.Property;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Converts the bodies of AMQP 0-8 to 0-10, whose content type identifies the JMS message type. */
public final class QpidBodyConverter {

    /** The original encoding of a map or list that was not sent over AMQP 1.0. */
    public static final Body.Encoded NOT_ENCODED = new Body.Encoded(new Body.Data(new byte[0]));

    static final String QPID_MAP = "amqp/map";
    static final String QPID_LIST = "amqp/list";
    static final String JMS_MAP = "jms/map-message";
    static final String JMS_STREAM = "jms/stream-message";
    private static final String QPID_OBJECT = "application/java-object-stream";

    /** @param sections whether the body consists of AMQP 1.0 sections, because it has no other representation */
    public record Content(Body.Data body, @Nullable String contentType, boolean sections) {}

    private QpidBodyConverter() {}

    /**
     * Decodes a body according to the content type in {@code properties}, and updates that property and the JMS type
     * annotation. A body that does not match its content type is kept as bytes.
     */
    public static Body decode(
            Body.Data data, Map<Property, Object> properties, Map<String, @Nullable Object> annotations) {
        String type = properties.get(Property.CONTENT_TYPE) instanceof String text ? text : "";
        Object value =
                switch (type) {
                    case QPID_MAP -> QpidMapListCodec.map(data);
                    case JMS_MAP -> QpidJmsBodyCodec.map(data);
                    case QPID_LIST -> QpidMapListCodec.list(data);
                    case JMS_STREAM -> QpidJmsBodyCodec.list(data);
                    default -> null;
                };
        if (value instanceof Map<?, ?> map) {
            properties.remove(Property.CONTENT_TYPE);
            JmsMessageType.MAP.declare(properties, annotations);
            return new Body.Fields(map, NOT_ENCODED);
        }
        if (value instanceof List<?> list) {
            properties.remove(Property.CONTENT_TYPE);
            JmsMessageType.STREAM.declare(properties, annotations);
            return new Body.Elements(list, NOT_ENCODED);
        }
        if (type.equals(QPID_OBJECT)) {
            JmsMessageType.OBJECT.declare(properties, annotations);
        }
        return data;
    }

    public static Content encode(PortableMessage message) {
        String type = message.text(Property.CONTENT_TYPE);
        return switch (message.body()) {
            case Body.Data data -> new Content(data, bytesType(message, type), false);
            case Body.Empty _ -> new Content(NOT_ENCODED.sections(), bytesType(message, type), false);
            case Body.Fields map -> {
                byte[] exact = QpidMapListCodec.encode(map.fields());
                yield exact == null && isAbsent(map.encoded())
                        ? typed(QpidJmsBodyCodec.encode(map.fields()), JMS_MAP, map.encoded(), type)
                        : typed(exact, QPID_MAP, map.encoded(), type);
            }
            case Body.Elements list -> typed(
                    QpidJmsBodyCodec.encode(list.elements(), isAbsent(list.encoded())), JMS_STREAM, list.encoded(),
                    type);
            case Body.Encoded encoded -> new Content(encoded.sections(), type, true);
        };
    }

    /** Without AMQP 1.0 sections to fall back on, an approximation is better than an empty body. */
    static boolean isAbsent(Body.Encoded original) {
        return original.sections().length() == 0;
    }

    private static Content typed(
            byte @Nullable [] bytes, String type, Body.Encoded original, @Nullable String originalType) {
        return bytes == null
                ? new Content(original.sections(), originalType, true)
                : new Content(new Body.Data(bytes), type, false);
    }

    private static @Nullable String bytesType(PortableMessage message, @Nullable String type) {
        if (type == null) {
            return impliedContentType(message);
        }
        return type.equals(JmsMessageType.JAVA_OBJECT) ? QPID_OBJECT : type;
    }

    /** Returns the content type that Qpid JMS 0-x uses for the declared JMS message type, or null. */
    public static @Nullable String impliedContentType(PortableMessage message) {
        JmsMessageType declared = JmsMessageType.declaredBy(message);
        return switch (declared == null ? JmsMessageType.MESSAGE : declared) {
            case MESSAGE -> null;
            case OBJECT -> QPID_OBJECT;
            case MAP -> QPID_MAP;
            case BYTES -> "application/octet-stream";
            case STREAM -> JMS_STREAM;
            case TEXT -> "text/plain";
        };
    }
}
