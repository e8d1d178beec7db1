package io.sluicemq.crash;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Buffers deliveries from the connection's threads for one polling thread. */
final class DeliveryBuffer extends DefaultConsumer {

    record Delivery(long tag, boolean redelivered, byte[] body) {}

    private final LinkedBlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();

    DeliveryBuffer(Channel channel) {
        super(channel);
    }

    @Override
    public void handleDelivery(String consumerTag, Envelope envelope, BasicProperties properties, byte[] body) {
        deliveries.add(new Delivery(envelope.getDeliveryTag(), envelope.isRedeliver(), body));
    }

    /** Returns the next delivery, or null on timeout. */
    Delivery next(long millis) throws InterruptedException {
        return deliveries.poll(millis, TimeUnit.MILLISECONDS);
    }
}
