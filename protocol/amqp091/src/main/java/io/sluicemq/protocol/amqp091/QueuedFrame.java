package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.ChannelMethod;
import io.sluicemq.protocol.amqp091.codec.ShortString;

/** A decoded frame that is queued until its channel can process it. */
sealed interface QueuedFrame {

    /** Estimated object overhead per frame. */
    int OVERHEAD_BYTES = 64;

    int TABLE_GROWTH = 16;

    /** Returns the estimated heap usage. */
    default int sizeBytes() {
        return switch (this) {
            case Method frame -> 4 * OVERHEAD_BYTES + frame.wireBytes() * TABLE_GROWTH;
            case Publish frame ->
                OVERHEAD_BYTES + frame.exchange().wire().length + frame.routingKey().wire().length;
            case Header frame -> OVERHEAD_BYTES + frame.properties().length();
            case Body frame -> OVERHEAD_BYTES + frame.bytes().length;
            case Settle _ -> OVERHEAD_BYTES;
        };
    }

    /** Any other method. A decoded table of small fields needs much more memory than {@code wireBytes}. */
    record Method(int id, ChannelMethod method, int wireBytes) implements QueuedFrame {}

    record Publish(ShortString exchange, ShortString routingKey, boolean mandatory, boolean immediate)
            implements QueuedFrame {}

    record Header(long bodySize, BasicProperties properties) implements QueuedFrame {}

    record Body(byte[] bytes) implements QueuedFrame {}

    /** basic.ack, basic.nack and basic.reject. */
    record Settle(int method, long deliveryTag, boolean multiple, Outcome outcome) implements QueuedFrame {}
}
