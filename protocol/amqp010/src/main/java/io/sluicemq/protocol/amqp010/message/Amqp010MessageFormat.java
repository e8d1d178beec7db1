package io.sluicemq.protocol.amqp010.message;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.protocol.amqp010.codec.MalformedInputException;
import io.sluicemq.protocol.common.conversion.DeadLetterHeaders;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads messages whose header is an AMQP 0-10 header segment; see {@link TransferHeader#toStoredForm}. */
public final class Amqp010MessageFormat implements MessageFormat {

    public static final Amqp010MessageFormat INSTANCE = new Amqp010MessageFormat();

    private Amqp010MessageFormat() {}

    @Override
    public String name() {
        return "amqp-0-10";
    }

    @Override
    public boolean isValidHeader(byte[] bytes) {
        try {
            TransferHeader header = TransferHeader.of(bytes);
            header.validate();
            return header.isInStoredForm();
        } catch (MalformedInputException e) {
            return false;
        }
    }

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        return TransferHeader.of(message.header()).headers().decodeAsFields();
    }

    @Override
    public List<DeadLetterEvent> senderSuppliedDeaths(Message message) {
        Object history = TransferHeader.of(message.header()).headers().get(DeadLetterHeaders.X_DEATH);
        return DeadLetterHeaders.parse(FieldValueConverter.toField(history, 1));
    }

    @Override
    public @Nullable String originalExpiration(Message message) {
        long ttl = TransferHeader.of(message.header()).ttlMillis();
        return ttl == Message.NO_TTL ? null : Long.toString(ttl);
    }

    @Override
    public @Nullable Object selectorValue(Message message, String identifier) {
        TransferHeader header = TransferHeader.of(message.header());
        return switch (identifier) {
            case "JMSPriority" -> header.priority();
            case "JMSDeliveryMode" -> message.durable() ? "PERSISTENT" : "NON_PERSISTENT";
            case "JMSTimestamp" -> header.timeMillis("timestamp");
            case "JMSExpiration" -> MessageFormat.jmsExpiration(message, header.timeMillis("expiration"));
            case "JMSMessageID" -> header.messageId();
            case "JMSCorrelationID" -> header.text("correlation-id");
            case "JMSXUserID" -> header.text("user-id");
            case "JMSType" -> header.headers().get(TransferHeader.JMS_TYPE);
            default -> {
                Object value = FieldValueConverter.toField(header.headers().get(identifier), 1);
                yield value instanceof UnsignedInteger unsigned ? (Object) unsigned.value() : value;
            }
        };
    }

    @Override
    public @Nullable String group(Message message) {
        return TransferHeader.of(message.header()).group();
    }

    @Override
    public PortableMessage toPortable(Message message) {
        return Amqp010Converter.toPortable(message);
    }
}
