package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.message.PortableMessage.Property;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The JMS message types, in the order of their {@link PortableMessage#JMS_TYPE} codes. */
public enum JmsMessageType {
    MESSAGE,
    OBJECT,
    MAP,
    BYTES,
    STREAM,
    TEXT;

    /** The content type of an {@link #OBJECT} body in a {@link PortableMessage}. */
    public static final String JAVA_OBJECT = "application/x-java-serialized-object";

    private static final JmsMessageType[] BY_CODE = values();

    public byte code() {
        return (byte) ordinal();
    }

    /** Records this type in the portable form of a message from a JMS client. */
    public void declare(Map<Property, Object> properties, Map<String, @Nullable Object> annotations) {
        annotations.put(PortableMessage.JMS_TYPE, code());
        if (this == OBJECT) {
            properties.put(Property.CONTENT_TYPE, JAVA_OBJECT);
        } else if (this == TEXT) {
            properties.putIfAbsent(Property.CONTENT_TYPE, "text/plain");
        }
    }

    /** Returns the type that the sender declared, or null. */
    public static @Nullable JmsMessageType declaredBy(PortableMessage message) {
        return message.annotations().get(PortableMessage.JMS_TYPE) instanceof Byte code
                && code >= 0
                && code < BY_CODE.length
                        ? BY_CODE[code]
                        : null;
    }

    /** Returns the type as which a JMS client can read the whole body. */
    public static JmsMessageType of(PortableMessage message) {
        JmsMessageType declared = declaredBy(message);
        return switch (message.body()) {
            case Body.Fields _ -> MAP;
            case Body.Elements _ -> STREAM;
            case Body.Encoded _ -> BYTES;
            case Body.Empty _ -> declared == null ? MESSAGE : declared;
            case Body.Data _ -> ofData(declared, message.text(Property.CONTENT_TYPE));
        };
    }

    private static JmsMessageType ofData(@Nullable JmsMessageType declared, @Nullable String contentType) {
        if (JAVA_OBJECT.equals(contentType)) {
            return OBJECT;
        }
        boolean text = declared == null ? contentType != null && contentType.startsWith("text/") : declared == TEXT;
        return text ? TEXT : BYTES;
    }
}
