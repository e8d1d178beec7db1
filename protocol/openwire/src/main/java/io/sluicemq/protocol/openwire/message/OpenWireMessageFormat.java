package io.sluicemq.protocol.openwire.message;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.protocol.openwire.codec.OpenWireFormatException;
import io.sluicemq.protocol.openwire.codec.OpenWireHeader;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads messages whose header is an {@link OpenWireHeader}. */
public final class OpenWireMessageFormat implements MessageFormat {
    public static final OpenWireMessageFormat INSTANCE = new OpenWireMessageFormat();

    private OpenWireMessageFormat() {}

    @Override
    public String name() {
        return "openwire";
    }

    @Override
    public boolean isValidHeader(byte[] header) {
        try {
            new OpenWireHeader(header).validate();
            return true;
        } catch (OpenWireFormatException e) {
            return false;
        }
    }

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        Map<String, @Nullable Object> headers = new OpenWireHeader(message.header()).properties();
        for (Map.Entry<String, @Nullable Object> header : headers.entrySet()) {
            header.setValue(FieldValueConverter.toField(header.getValue(), 1));
        }
        return headers;
    }

    @Override
    public @Nullable Object selectorValue(Message message, String identifier) {
        OpenWireHeader header = new OpenWireHeader(message.header());
        return switch (identifier) {
            case "JMSPriority" -> header.priority();
            case "JMSDeliveryMode" -> message.durable() ? "PERSISTENT" : "NON_PERSISTENT";
            case "JMSTimestamp" -> header.timestamp();
            case "JMSExpiration" -> MessageFormat.jmsExpiration(message, header.expiration());
            case "JMSMessageID" -> header.messageId();
            case "JMSCorrelationID" -> header.correlationId();
            case "JMSType" -> header.jmsType();
            case "JMSXGroupID" -> header.group();
            case "JMSXGroupSeq" -> header.groupSequence();
            default -> header.property(identifier);
        };
    }

    @Override
    public @Nullable String group(Message message) {
        return new OpenWireHeader(message.header()).group();
    }

    @Override
    public PortableMessage toPortable(Message message) {
        return OpenWireConverter.toPortable(message);
    }
}
