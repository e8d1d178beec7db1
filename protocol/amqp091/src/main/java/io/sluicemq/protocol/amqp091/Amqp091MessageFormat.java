package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.amqp091.codec.ProtocolFaultException;
import io.sluicemq.protocol.amqp091.conversion.Amqp091ToPortableConverter;
import io.sluicemq.protocol.amqp091.conversion.PortableToAmqp091Converter;
import io.sluicemq.protocol.amqp091.conversion.QpidProperties;
import io.sluicemq.protocol.common.conversion.DeadLetterHeaders;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Reads messages whose header holds AMQP 0-9-1 property flags and properties as received, minus BCC. */
public final class Amqp091MessageFormat implements MessageFormat {

    public static final Amqp091MessageFormat INSTANCE = new Amqp091MessageFormat();

    private Amqp091MessageFormat() {}

    @Override
    public String name() {
        return "amqp-0-9-1";
    }

    @Override
    public boolean isValidHeader(byte[] header) {
        try {
            // A stored header is delivered unchanged, so it must not need normalization.
            return Arrays.equals(BasicProperties.of(header).bytes(), header);
        } catch (ProtocolFaultException e) {
            return false;
        }
    }

    @Override
    public Map<String, Object> headers(Message message) {
        return BasicProperties.of(message.header()).headers();
    }

    @Override
    public List<DeadLetterEvent> senderSuppliedDeaths(Message message) {
        return DeadLetterHeaders.parse(BasicProperties.of(message.header()).header(DeadLetterHeaders.X_DEATH));
    }

    @Override
    public String originalExpiration(Message message) {
        return BasicProperties.of(message.header()).expiration();
    }

    /**
     * Resolves a selector identifier (Jakarta Messaging §3.8.1.1). A missing priority reads as the JMS default
     * (§3.4.10). Decimal and unsigned headers are numbers; other values without a JMS type match no comparison.
     */
    @Override
    public Object selectorValue(Message message, String identifier) {
        BasicProperties properties = BasicProperties.of(message.header());
        return switch (identifier) {
            case "JMSPriority" ->
                properties.has(BasicProperty.PRIORITY) ? properties.priority() : PortableMessage.DEFAULT_JMS_PRIORITY;
            case "JMSDeliveryMode" -> message.durable() ? "PERSISTENT" : "NON_PERSISTENT";
            case "JMSTimestamp" ->
                Amqp091ToPortableConverter.creationTime(properties) instanceof Instant time
                        ? time.toEpochMilli()
                        : null;
            case "JMSExpiration" -> MessageFormat.jmsExpiration(message, PublishMetadata.expiryTime(properties));
            case "JMSMessageID" -> properties.messageId();
            case "JMSCorrelationID" -> properties.correlationId();
            case "JMSType" -> properties.type();
            default -> switch (properties.header(identifier)) {
                case UnsignedInteger unsigned -> unsigned.value();
                case BigDecimal decimal -> decimal.doubleValue();
                case null -> null;
                case Object value -> value;
            };
        };
    }

    /**
     * Creates a message in this format.
     *
     * @throws IllegalArgumentException if a name is too long or a header value cannot be encoded
     */
    public static Message message(AdminPublishRequest publication) {
        Map<String, Object> annotations =
                publication.appId() == null ? Map.of() : Map.of(PortableMessage.APP_ID, publication.appId());
        PortableMessage portable = new PortableMessage(
                publication.priority(), publication.properties(), annotations, publication.headers(), List.of(),
                new PortableMessage.Body.Data(publication.body()));
        PortableToAmqp091Converter.Content content = PortableToAmqp091Converter.of(
                portable, publication.durable(),
                publication.ttlMillis() == null ? null : Long.toString(publication.ttlMillis()));
        return new Message(
                INSTANCE, publication.exchange(), publication.routingKey(), List.of(), content.properties().bytes(),
                publication.body(), publication.durable(),
                publication.priority() == null ? 0 : publication.priority(),
                publication.ttlMillis() == null ? Message.NO_TTL : publication.ttlMillis(), null);
    }

    @Override
    public PortableMessage toPortable(Message message) {
        return Amqp091ToPortableConverter.of(message);
    }

    @Override
    public String group(Message message) {
        return QpidProperties.group(BasicProperties.of(message.header()));
    }
}
