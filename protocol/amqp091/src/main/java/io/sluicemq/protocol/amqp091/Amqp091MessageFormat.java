package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.amqp091.codec.ProtocolFaultException;
import io.sluicemq.protocol.amqp091.conversion.Amqp091ToPortableConverter;
import io.sluicemq.protocol.amqp091.conversion.PortableToAmqp091Converter;
import io.sluicemq.protocol.common.conversion.BodyDecoder;
import io.sluicemq.protocol.common.conversion.BodyEncoder;
import io.sluicemq.protocol.common.conversion.DeadLetterHeaders;
import io.sluicemq.protocol.common.conversion.QpidAddressConverter;
import io.sluicemq.protocol.common.conversion.QpidBodyCodec;
import io.sluicemq.protocol.common.jms.JmsMessageFormat;
import io.sluicemq.protocol.common.jms.JmsRules;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads messages whose header holds AMQP 0-9-1 property flags and properties as received, minus BCC. */
public final class Amqp091MessageFormat extends JmsMessageFormat<BasicProperties> {

    public static final Amqp091MessageFormat INSTANCE = new Amqp091MessageFormat();

    private Amqp091MessageFormat() {}

    @Override
    public String name() {
        return "amqp-0-9-1";
    }

    @Override
    public byte[] annotate(byte[] header, Map<String, @Nullable Object> annotations) {
        var editor = view(header).edit();
        annotations.forEach((name, value) -> editor.setHeader(name, FieldValueConverter.toField(value, 1)));
        return editor.build().bytes();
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
    public Map<String, @Nullable Object> headers(Message message) {
        return BasicProperties.of(message.header()).headers();
    }

    @Override
    public List<DeadLetterEvent> senderSuppliedDeaths(Message message) {
        return DeadLetterHeaders.parse(BasicProperties.of(message.header()).header(DeadLetterHeaders.X_DEATH));
    }

    @Override
    public @Nullable String originalExpiration(Message message) {
        return BasicProperties.of(message.header()).expiration();
    }

    /**
     * Creates a message in this format.
     *
     * @throws IllegalArgumentException if a name is too long or a header value cannot be encoded
     */
    public static Message message(AdminPublishRequest publication) {
        Map<String, @Nullable Object> annotations =
                publication.appId() == null ? Map.of() : Map.of(PortableMessage.APP_ID, publication.appId());
        PortableMessage portable = new PortableMessage(
                publication.priority(), publication.properties(), annotations, publication.headers(), List.of(),
                new PortableMessage.Body.Data(publication.body()));
        PortableToAmqp091Converter.Content content = PortableToAmqp091Converter.of(
                portable, publication.durable(),
                publication.ttlMillis() == null ? null : Long.toString(publication.ttlMillis()));
        Message message = new Message(
                INSTANCE, publication.exchange(), publication.routingKey(), routingKeys(publication, "CC"),
                content.properties().bytes(),
                publication.body(), publication.durable(),
                publication.priority() == null ? 0 : publication.priority(),
                publication.ttlMillis() == null ? Message.NO_TTL : publication.ttlMillis(), null);
        return message.hiddenKeys(routingKeys(publication, "BCC"));
    }

    /** A value that is not a list has no keys, because a JMS property can have the same name. */
    private static List<String> routingKeys(AdminPublishRequest publication, String header) {
        return publication.headers().get(header) instanceof List<?> keys
                ? keys.stream().map(String::valueOf).toList()
                : List.of();
    }

    @Override
    protected BasicProperties view(byte[] header) {
        return BasicProperties.of(header);
    }

    @Override
    protected @Nullable Object field(BasicProperties header, Property property) {
        return switch (property) {
            case MESSAGE_ID -> header.messageId();
            case USER_ID -> JmsRules.userId(header.userId());
            case SUBJECT -> Amqp091ToPortableConverter.isEncoded(header) ? null : header.type();
            case REPLY_TO -> QpidAddressConverter.toPlain(header.replyTo());
            case CORRELATION_ID -> header.correlationId();
            case CONTENT_TYPE -> header.contentType();
            case CONTENT_ENCODING -> header.contentEncoding();
            case EXPIRY_TIME -> JmsRules.time(PublishMetadata.expiryTime(header));
            case CREATION_TIME -> Amqp091ToPortableConverter.creationTime(header);
            case GROUP_ID -> header.header(JmsRules.GROUP_ID) instanceof String group ? group : null;
            case GROUP_SEQUENCE -> JmsRules.groupSequence(header.header(JmsRules.GROUP_SEQUENCE));
            case TO, REPLY_TO_GROUP_ID -> null;
        };
    }

    @Override
    protected @Nullable Integer priority(BasicProperties header) {
        return header.has(BasicProperty.PRIORITY) ? header.priority() : null;
    }

    @Override
    protected @Nullable Object applicationHeader(BasicProperties header, String name) {
        return header.header(name);
    }

    @Override
    protected Map<String, @Nullable Object> allApplicationHeaders(BasicProperties header) {
        return header.headers();
    }

    @Override
    protected PortableMessage convert(Message message, BasicProperties header, Map<Property, Object> properties) {
        return new Amqp091ToPortableConverter(header, properties).convert(message, priority(header));
    }

    @Override
    public List<BodyDecoder> decoders(Message message) {
        return QpidBodyCodec.decoders(message);
    }

    @Override
    public List<BodyEncoder> encoders(PortableMessage sample) {
        return QpidBodyCodec.encoders(sample);
    }
}
