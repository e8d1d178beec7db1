package io.sluicemq.campaign.noisy;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import io.sluicemq.campaign.SilentExceptionHandler;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** AMQP 0-9-1 through the RabbitMQ Java client. */
final class Amqp091Driver implements ProtocolDriver {

    private static final int CLOSE_TIMEOUT_MILLIS = 5000;

    private final Connection connection;
    private final Channel channel;
    private final SessionMode mode;
    private final BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
    private long lastTag;

    Amqp091Driver(int port, String virtualHost, SessionMode mode, int prefetch) throws IOException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setVirtualHost(virtualHost);
        factory.setAutomaticRecoveryEnabled(false);
        factory.setHandshakeTimeout(TestDeadline.MILLIS);
        factory.setExceptionHandler(new SilentExceptionHandler());
        this.connection = factory.newConnection();
        this.channel = connection.createChannel();
        this.mode = mode;
        if (mode == SessionMode.TRANSACTED) {
            channel.txSelect();
        } else {
            channel.confirmSelect();
        }
        if (prefetch != DEFAULT_PREFETCH) {
            channel.basicQos(prefetch);
        }
    }

    Channel channel() {
        return channel;
    }

    @Override
    public void publish(MessageTemplate template, int id, int bodyBytes) throws IOException {
        Map<String, Object> headers = new HashMap<>(template.headers());
        headers.put(ID_PROPERTY, id);
        channel.basicPublish(template.topic() ? "amq.topic" : "", template.destination(),
                new AMQP.BasicProperties.Builder().deliveryMode(template.persistent() ? 2 : 1).headers(headers).build(),
                Arrays.copyOfRange(BodyPattern.BYTES, BodyPattern.offset(id), BodyPattern.offset(id) + bodyBytes));
    }

    @Override
    public void sync() throws IOException, InterruptedException {
        if (mode == SessionMode.TRANSACTED) {
            channel.txCommit();
        } else {
            channel.waitForConfirmsOrDie();
        }
    }

    @Override
    public void subscribe(String queue) throws IOException {
        channel.basicConsume(queue, mode == SessionMode.AUTO_ACK, (_, delivery) -> deliveries.add(delivery), _ -> {});
    }

    @Override
    public ReceivedMessage receive(long timeoutMillis) throws IOException, InterruptedException {
        Delivery delivery = deliveries.poll(timeoutMillis, TimeUnit.MILLISECONDS);
        if (!channel.isOpen()) {
            throw new IOException(channel.getCloseReason());
        }
        if (delivery == null) {
            return null;
        }
        lastTag = delivery.getEnvelope().getDeliveryTag();
        int id = Integer.parseInt(delivery.getProperties().getHeaders().get(ID_PROPERTY).toString());
        BodyPattern.verify(id, 0, delivery.getBody(), delivery.getBody().length);
        return new ReceivedMessage(id, delivery.getBody().length);
    }

    @Override
    public void settle(Outcome outcome) throws IOException {
        if (outcome != Outcome.ACKNOWLEDGE) {
            channel.basicNack(lastTag, true, outcome == Outcome.REQUEUE);
        } else if (mode != SessionMode.AUTO_ACK) {
            channel.basicAck(lastTag, true);
        }
    }

    @Override
    public void close() {
        connection.abort(CLOSE_TIMEOUT_MILLIS);
        deliveries.clear();
    }
}
