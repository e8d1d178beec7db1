package io.sluicemq.protocol.amqp091;

import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.ChannelMethod;
import io.sluicemq.protocol.amqp091.codec.ShortString;

/** A decoded frame that is queued until its channel can process it. */
sealed interface ParkedFrame {

    /** Estimated object overhead per frame. */
    int OVERHEAD_BYTES = 64;

    /** Returns the estimated heap usage. */
    int sizeBytes();

    /** Any other method. A decoded table of small fields needs much more memory than {@code wireBytes}. */
    record Method(ChannelMethod method, int wireBytes) implements ParkedFrame {

        private static final int TABLE_GROWTH = 16;

        @Override
        public int sizeBytes() {
            return 4 * OVERHEAD_BYTES + wireBytes * TABLE_GROWTH;
        }
    }

    record Publish(ShortString exchange, ShortString routingKey, boolean mandatory, boolean immediate)
            implements ParkedFrame {
        @Override
        public int sizeBytes() {
            return OVERHEAD_BYTES + exchange.wire().length + routingKey.wire().length;
        }
    }

    record Header(long bodySize, BasicProperties properties) implements ParkedFrame {
        @Override
        public int sizeBytes() {
            return OVERHEAD_BYTES + properties.length();
        }
    }

    record Body(byte[] bytes) implements ParkedFrame {
        @Override
        public int sizeBytes() {
            return OVERHEAD_BYTES + bytes.length;
        }
    }

    /** basic.ack, basic.nack and basic.reject. */
    record Settle(SettleKind kind, long deliveryTag, boolean multiple, boolean requeue) implements ParkedFrame {
        @Override
        public int sizeBytes() {
            return OVERHEAD_BYTES;
        }
    }

    enum SettleKind {
        ACK,
        NACK,
        REJECT
    }
}
