package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.DeadLetterEvent;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Message;
import io.sluicemq.api.OutputHold;
import io.sluicemq.api.PortableMessage;
import io.sluicemq.base.SharedArrayCache;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.amqp091.codec.ShortString;
import io.sluicemq.protocol.amqp091.conversion.PortableToAmqp091Converter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** The AMQP 0-9-1 property bytes and body of a message from another protocol. */
record ConvertedMessageContent(byte[] header, PortableMessage.Body.Data body) {

    private record ConvertedHeader(BasicProperties properties, List<DeadLetterEvent> deaths) {}

    /** Large bodies that the conversion had to copy, which all consumers of the message share. */
    private static final SharedArrayCache<Message, ConvertedHeader> BODIES = new SharedArrayCache<>();

    /** @param absoluteExpiry whether the client treats the expiration as an absolute time (Qpid JMS) */
    static ConvertedMessageContent of(Delivery delivery, boolean absoluteExpiry) {
        Message message = delivery.message();
        String expiration = expiration(delivery, absoluteExpiry);
        boolean large = message.bodyBytes() >= OutputHold.MIN_BYTES;
        byte[] shared = large ? BODIES.get(message) : null;
        if (shared == null) {
            PortableMessage portable = message.format().toPortable(message);
            PortableToAmqp091Converter.Content content =
                    PortableToAmqp091Converter.of(portable, message.durable(), expiration);
            PortableMessage.Body.Data data = content.body();
            if (!large || data.length() == 0 || data.bytes() == message.body()) {
                return new ConvertedMessageContent(
                        DeliveryHeaderEncoder.of(content.properties(), portable.deaths(), delivery), data);
            }
            BasicProperties common = content.properties().edit().remove(BasicProperty.EXPIRATION).build();
            shared = BODIES.share(message, data.bytes(), new ConvertedHeader(common, portable.deaths()));
        }
        ConvertedHeader converted = BODIES.metadataOf(shared);
        BasicProperties properties = expiration == null
                ? converted.properties()
                : converted.properties().edit().set(BasicProperty.EXPIRATION, expiration).build();
        return new ConvertedMessageContent(
                DeliveryHeaderEncoder.of(properties, converted.deaths(), delivery),
                new PortableMessage.Body.Data(shared));
    }

    private static String expiration(Delivery delivery, boolean absoluteExpiry) {
        long ttl = delivery.message().ttlMillis();
        if (ttl == Message.NO_TTL) {
            return null;
        }
        if (!absoluteExpiry) {
            return Long.toString(ttl);
        }
        return delivery.expiresAtMillis() == Delivery.NEVER ? null : Long.toString(delivery.expiresAtMillis());
    }

    /** Truncates a name to fit a short string; other protocols allow longer names. */
    static String truncate(String name) {
        if (name.getBytes(StandardCharsets.UTF_8).length <= ShortString.MAX_BYTES) {
            return name;
        }
        int end = Math.min(name.length(), ShortString.MAX_BYTES);
        while (name.substring(0, end).getBytes(StandardCharsets.UTF_8).length > ShortString.MAX_BYTES
                || Character.isHighSurrogate(name.charAt(end - 1))) {
            end--;
        }
        return name.substring(0, end);
    }

    void write(Amqp091Connection connection, int channel) {
        ContentFrameWriter.write(connection, channel, header, body.bytes(), body.from(), body.length());
    }
}
