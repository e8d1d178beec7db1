package io.sluicemq.protocol.artemis.message;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.connection.FramedBody;
import io.sluicemq.protocol.common.connection.OutgoingBody;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import io.sluicemq.protocol.common.conversion.ForeignMessageCache;
import io.sluicemq.protocol.common.jms.JmsRules;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A message as a consumer receives it.
 *
 * @param header a {@link CoreHeader} in the consumer's dialect
 * @param chunks if not null, they replace {@code body}
 * @param large whether the body follows in continuation packets
 */
public record OutgoingCoreMessage(
        CoreDialect dialect, byte[] header, @Nullable ChunkedBody chunks, Body.Data body, boolean large) {
    private static final ForeignMessageCache<byte[]> FOREIGN = new ForeignMessageCache<>(CoreConverter::fromPortable);

    /**
     * Prepares a message. An ordinary message from one Artemis client to another keeps its bytes.
     *
     * @param expiresAtMillis see {@link Delivery#expiresAtMillis}
     * @param largeBytes the body size above which the client expects a large message
     * @param diverted whether the message arrived by another address than the one that its producer named
     * @param isOwnTemporary tests whether the consumer's user owns a temporary destination on this broker
     */
    public static OutgoingCoreMessage of(
            Message message, long expiresAtMillis, CoreDialect dialect, int largeBytes, boolean diverted,
            Predicate<String> isOwnTemporary) {
        ForeignMessageCache.Converted<byte[]> content = message.format() instanceof CoreMessageFormat
                ? new ForeignMessageCache.Converted<>(message.header(), new Body.Data(message.bodyPrefix()))
                : FOREIGN.convert(message);
        CoreHeader header = new CoreHeader(content.header());
        if (header.property(CoreHeader.REPLY_NAME) instanceof String name && !isOwnTemporary.test(name)
                && header.property(CoreHeader.REPLY_TO) instanceof String address) {
            // Only the owner knows a temporary destination by the name that the client chose.
            header = header.withProperty(
                    CoreHeader.REPLY_TO, CoreDialect.ARTEMIS.prefixed(CoreConverter.qualifiedReplyTo(header, address)));
        }
        int length = OutgoingBody.length(message.chunks(), content.body());
        boolean large = message.chunks() != null || length > Math.clamp(largeBytes, 1, FramedBody.MIN_BYTES);
        long expiration = expiration(message, header.expiration(), expiresAtMillis);
        if (large || dialect == CoreDialect.HORNETQ || expiration != header.expiration()
                || diverted || !message.deaths().isEmpty() || !header.hasValidPriority()) {
            Map<String, @Nullable Object> properties = header.properties();
            if (large && !header.isCompressed()) {
                properties.put(CoreHeader.LARGE_SIZE, (long) length);
            }
            if (diverted) {
                properties.put("_AMQ_ORIG_ADDRESS", message.address());
            }
            addOrigin(message, dialect, properties);
            if (dialect == CoreDialect.HORNETQ) {
                properties.remove(CoreHeader.ROUTING_TYPE);
                if (properties.remove(CoreHeader.GROUP_SEQUENCE) instanceof Integer sequence) {
                    properties.put(JmsRules.GROUP_SEQUENCE, sequence);
                }
            }
            header = header.with(expiration, CoreDialect.ARTEMIS.translate(properties, dialect));
        }
        return new OutgoingCoreMessage(dialect, header.bytes(), message.chunks(), content.body(), large);
    }

    /** A dead letter loses its expiration; otherwise the client would discard it. */
    private static long expiration(Message message, long sent, long expiresAtMillis) {
        if (message.ttlMillis() == Message.NO_TTL) {
            return 0;
        }
        return sent != 0 || expiresAtMillis == Delivery.NEVER ? sent : expiresAtMillis;
    }

    private static void addOrigin(Message message, CoreDialect dialect, Map<String, @Nullable Object> properties) {
        if (message.deaths().isEmpty()) {
            return;
        }
        DeadLetterEvent death = message.deaths().getFirst();
        JmsDestination origin = JmsDestination.ofRoute(death.exchange(), death.routingKey());
        String address = dialect == CoreDialect.HORNETQ ? dialect.prefixed(origin) : origin.name();
        properties.put("_AMQ_ORIG_ADDRESS", address);
        properties.put("_AMQ_ORIG_QUEUE", origin.topic() ? death.queue() : address);
        properties.put(CoreHeader.ROUTING_TYPE, CoreConverter.routingTypeOf(message));
        if (death.reason() == DeadLetterEvent.Reason.EXPIRED) {
            properties.put("_AMQ_ACTUAL_EXPIRY", death.firstTimeMillis());
        }
    }

    /** Returns the response to a forced delivery. Its priority of 0 puts it behind all messages in the client. */
    public static OutgoingCoreMessage endMarker(CoreDialect dialect, long sequence) {
        CoreHeader header = CoreHeader.of(null, 0, false, 0, 0, 0, Map.of("_hornetq.forced.delivery.seq", sequence));
        return new OutgoingCoreMessage(dialect, header.bytes(), null, new Body.Data(new byte[0]), false);
    }

    /**
     * Writes the only packet or, for a large message, the first. Returns its size in bytes.
     *
     * @param address an encoded, nullable SimpleString
     */
    public int write(PacketWriter out, long channel, long consumer, long id, byte[] address, int deliveryCount) {
        if (large) {
            out.begin(PacketType.RECEIVE_LARGE, channel).int64(consumer).int32(deliveryCount);
            return out.int64(OutgoingBody.length(chunks, body)).int64(id).bytes(address).bytes(header).end();
        }
        writeHead(out, channel).bytes(body.bytes(), body.from(), body.length());
        return writeTail(out, consumer, id, address, deliveryCount).end();
    }

    /** Like {@link #write}, for a message that is not large. The body follows as the socket drains. */
    public int writeInParts(
            ProtocolConnection connection, long channel, long consumer, long id, byte[] address, int deliveryCount) {
        byte[] tail = writeTail(new PacketWriter(), consumer, id, address, deliveryCount).toBytes();
        PacketWriter head = writeHead(new PacketWriter(), channel);
        int size = head.endBefore(body.length() + tail.length);
        connection.write(FramedBody.whole(head.toBytes(), () -> tail), null, body);
        return size;
    }

    private int endOfBody() {
        return PacketWriter.HEADER_BYTES + (dialect == CoreDialect.HORNETQ ? Integer.BYTES : 0) + body.length();
    }

    private PacketWriter writeHead(PacketWriter out, long channel) {
        return out.begin(PacketType.RECEIVE, channel).int32(endOfBody());
    }

    private PacketWriter writeTail(PacketWriter out, long consumer, long id, byte[] address, int deliveryCount) {
        if (dialect == CoreDialect.HORNETQ) {
            out.int32(endOfBody() + Integer.BYTES + Long.BYTES + address.length + header.length);
        }
        return out.int64(id).bytes(address).bytes(header).int64(consumer).int32(deliveryCount);
    }
}
