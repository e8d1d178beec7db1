package io.sluicemq.protocol.amqp091;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.Amqp091LinkClient.Content;
import io.sluicemq.api.link.LinkDelivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicPropertiesEditor;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.amqp091.codec.ProtocolFaultException;
import io.sluicemq.protocol.common.conversion.CommaSeparatedList;
import io.sluicemq.protocol.common.jms.JmsRules;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** Transfers messages over an AMQP 0-9-1 link, with the path in a header. Stateless. */
public final class Amqp091LinkCodec implements Amqp091LinkClient.Codec {

    private static final String PATH = "x-opt-sluice-path";

    /** Any publisher on the peer can set the header. */
    private static final int MAX_EARLIER_NODES = 16;
    private static final int MAX_NODE_BYTES = 512;

    @Override
    public MessageFormat format() {
        return Amqp091MessageFormat.INSTANCE;
    }

    @Override
    public Content encode(LinkDelivery delivery, Message message, String exchange, String routingKey) {
        byte[] header;
        byte[] body = {};
        if (message.format() == format()) {
            header = DeliveryHeaderEncoder.of(delivery);
            body = message.chunks() == null ? message.body() : body;
        } else {
            ConvertedMessageContent converted = ConvertedMessageContent.of(delivery, message, false);
            header = converted.header();
            if (message.chunks() == null) {
                PortableMessage.Body.Data data = converted.body();
                body = Arrays.copyOfRange(data.bytes(), data.from(), data.from() + data.length());
            }
        }
        BasicProperties properties = BasicProperties.of(header);
        BasicPropertiesEditor editor = properties.edit().setHeader(PATH, CommaSeparatedList.join(delivery.path()));
        if (exchange.isEmpty()) {
            editor.removeHeader("CC"); // the peer would send copies to the queues with these names
        }
        if (PublishMetadata.expiryTime(properties) > 0 && message.ttlMillis() != Message.NO_TTL) {
            editor.set(BasicProperty.EXPIRATION, Long.toString(message.ttlMillis()));
        }
        return new Content(exchange, PublishDestination.truncate(routingKey), editor.build().bytes(), body);
    }

    @Override
    public Message decode(Content content, String peerNode, boolean keepUserId) {
        BasicProperties properties;
        try {
            properties = BasicProperties.of(content.properties());
        } catch (ProtocolFaultException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
        if (!keepUserId) {
            BasicPropertiesEditor editor = properties.edit().remove(BasicProperty.USER_ID);
            JmsRules.USER_ID_HEADERS.forEach(editor::removeHeader);
            properties = editor.build();
        }
        PublishMetadata metadata = PublishMetadata.of(properties, null, false);
        if (metadata.error() != null) {
            throw new IllegalArgumentException(metadata.error());
        }
        Stream<String> earlier = properties.header(PATH) instanceof String path
                ? CommaSeparatedList.split(path).stream().filter(node -> node.getBytes(UTF_8).length <= MAX_NODE_BYTES)
                        .limit(MAX_EARLIER_NODES)
                : Stream.empty();
        return new Message(format(), content.exchange(), content.routingKey(), metadata.ccKeys(), metadata.header(),
                content.body(),
                properties.persistent(), properties.priority(), metadata.ttlMillis(), null)
                .group(metadata.group()).forwarded(Stream.concat(earlier, Stream.of(peerNode)).toList(), List.of());
    }
}
