package io.sluicemq.crash;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Buffers deliveries from the connection's threads for one polling thread. */
final class DeliveryBuffer extends DefaultConsumer {

    record Delivery(long tag, boolean redelivered, byte[] body) {}

    static final Delivery SHUTDOWN = new Delivery(0, false, new byte[0]);

    private final LinkedBlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
    private final boolean reportsShutdown;

    DeliveryBuffer(Channel channel) {
        this(channel, false);
    }

    /** @param reportsShutdown whether {@link #SHUTDOWN} follows the last delivery of a channel that closes */
    DeliveryBuffer(Channel channel, boolean reportsShutdown) {
        super(channel);
        this.reportsShutdown = reportsShutdown;
    }

    @Override
    public void handleDelivery(String consumerTag, Envelope envelope, BasicProperties properties, byte[] body) {
        deliveries.add(new Delivery(envelope.getDeliveryTag(), envelope.isRedeliver(), body));
    }

    @Override
    public void handleShutdownSignal(String consumerTag, ShutdownSignalException signal) {
        if (reportsShutdown) {
            deliveries.add(SHUTDOWN);
        }
    }

    /** Returns the next delivery, or null on timeout. */
    Delivery next(long millis) throws InterruptedException {
        return deliveries.poll(millis, TimeUnit.MILLISECONDS);
    }
}
