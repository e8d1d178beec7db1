package io.sluicemq.protocol.amqp010.message;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.Loop;
import io.sluicemq.protocol.amqp010.codec.StructBuilder;
import io.sluicemq.protocol.common.connection.OutgoingBody;
import io.sluicemq.protocol.common.conversion.DeadLetterHeaders;
import io.sluicemq.protocol.common.conversion.ForeignMessageCache;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The header and body segments of a delivery.
 *
 * @param chunks if not null, they replace {@code body}
 */
public record TransferContent(byte[] header, @Nullable ChunkedBody chunks, Body.Data body) {

    private static final ForeignMessageCache<byte[]> FOREIGN =
            new ForeignMessageCache<>(Amqp010Converter::fromPortable);

    /** Encodes a delivery. A first delivery without a time-to-live reuses the producer's bytes without parsing them. */
    public static TransferContent of(Delivery delivery, Loop clock) {
        Message message = delivery.message();
        if (message.format() instanceof Amqp010MessageFormat) {
            return new TransferContent(
                    update(message.header(), delivery, clock), message.chunks(), new Body.Data(message.bodyPrefix()));
        }
        ForeignMessageCache.Converted<byte[]> converted = FOREIGN.convert(message);
        return new TransferContent(update(converted.header(), delivery, clock), message.chunks(), converted.body());
    }

    /** Returns the cost in byte credit (spec, message.flow). */
    public int sizeBytes() {
        return header.length + OutgoingBody.length(chunks, body);
    }

    private static byte[] update(byte[] stored, Delivery delivery, Loop clock) {
        Message message = delivery.message();
        if (!delivery.redelivered() && message.deaths().isEmpty() && !TransferHeader.variesByDelivery(stored)) {
            return stored;
        }
        TransferHeader header = TransferHeader.of(stored);
        StructBuilder routing = header.delivery().toBuilder()
                .set("redelivered", delivery.redelivered() || header.delivery().has("redelivered"))
                .set("exchange", message.exchange())
                .set("routing-key", PublishDestination.truncate(message.routingKey()));
        if (delivery.expiresAtMillis() == Delivery.NEVER || !message.deaths().isEmpty()) {
            routing.remove("ttl").remove("expiration");
        } else if (header.delivery().has("ttl")) {
            routing.set("ttl", Math.max(1, delivery.expiresAtMillis() - clock.currentTimeMillis()));
            if (!header.delivery().has("expiration")) {
                routing.set("expiration", delivery.expiresAtMillis());
            }
        }
        StructBuilder properties = header.properties().toBuilder();
        boolean counted = delivery.reportsDeliveryCount() && delivery.deliveryCount() > 0;
        if (counted || !message.deaths().isEmpty()) {
            Map<String, @Nullable Object> headers = header.headers().decode();
            DeadLetterHeaders.write(message.deaths(), headers::put);
            if (counted) {
                headers.put(DeadLetterHeaders.DELIVERY_COUNT, (long) delivery.deliveryCount());
            }
            properties.set("application-headers", headers);
        }
        return TransferHeader.encode(routing, properties);
    }
}
