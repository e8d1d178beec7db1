package io.sluicemq.protocol.artemis.message;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads messages whose header is a {@link CoreHeader}. */
public final class CoreMessageFormat implements MessageFormat {
    public static final CoreMessageFormat INSTANCE = new CoreMessageFormat();

    private CoreMessageFormat() {}

    @Override
    public String name() {
        return "core";
    }

    @Override
    public boolean isValidHeader(byte[] header) {
        try {
            return CoreHeader.read(new PacketReader(header), CoreDialect.ARTEMIS).bytes().length == header.length;
        } catch (MalformedPacketException e) {
            return false;
        }
    }

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        Map<String, @Nullable Object> headers = new LinkedHashMap<>();
        new CoreHeader(message.header())
                .properties()
                .forEach((name, value) -> headers.put(name, FieldValueConverter.toField(value, 1)));
        return headers;
    }

    @Override
    public @Nullable Object selectorValue(Message message, String identifier) {
        CoreHeader header = new CoreHeader(message.header());
        return switch (identifier) {
            case "JMSPriority" -> header.priority();
            case "JMSDeliveryMode" -> message.durable() ? "PERSISTENT" : "NON_PERSISTENT";
            case "JMSTimestamp" -> header.timestamp();
            case "JMSMessageID" -> header.jmsMessageId();
            case "JMSXGroupID" -> header.group();
            case CoreConverter.JMS_GROUP_SEQUENCE ->
                header.property(CoreHeader.GROUP_SEQUENCE) instanceof Integer number
                        ? number
                        : header.property(identifier);
            case "JMSExpiration" -> MessageFormat.jmsExpiration(message, header.expiration());
            case "AMQAddress" -> OutgoingCoreMessage.destinationOf(message.exchange(), message.routingKey()).name();
            case "AMQSize", "HQSize" -> message.headerBytes() + message.bodyBytes();
            default -> header.property(identifier);
        };
    }

    @Override
    public @Nullable String group(Message message) {
        return new CoreHeader(message.header()).group();
    }

    @Override
    public PortableMessage toPortable(Message message) {
        return CoreConverter.toPortable(message);
    }
}
