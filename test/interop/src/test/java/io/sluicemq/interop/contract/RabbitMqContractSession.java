package io.sluicemq.interop.contract;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.LongString;
import io.sluicemq.interop.contract.ContractDestination.Kind;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A channel of the RabbitMQ Java client. The automatic modes acknowledge each message on receipt, as in JMS. */
final class RabbitMqContractSession implements ContractSession {

    private static final String TOPICS = "amq.topic";

    private final Channel channel;
    private final AckMode mode;
    private final boolean confirmed;

    RabbitMqContractSession(Channel channel, AckMode mode, boolean confirmed) throws IOException {
        this.channel = channel;
        this.mode = mode;
        this.confirmed = confirmed && mode != AckMode.TRANSACTED;
        if (mode == AckMode.TRANSACTED) {
            channel.txSelect();
        } else if (confirmed) {
            channel.confirmSelect();
        }
    }

    @Override
    public void send(ContractDestination destination, ContractMessage message) throws Exception {
        BasicProperties properties = new BasicProperties.Builder()
                .deliveryMode(2)
                .contentType("text/plain")
                .headers(message.properties())
                .correlationId(message.correlationId())
                .replyTo(message.replyTo() == null ? null : message.replyTo().name())
                .build();
        String exchange = destination.kind() == Kind.TOPIC ? TOPICS : "";
        channel.basicPublish(exchange, destination.name(), properties, message.text().getBytes(StandardCharsets.UTF_8));
        if (confirmed && !channel.waitForConfirms()) {
            throw new IOException("The broker rejected the message");
        }
    }

    @Override
    public Receiver consume(ContractDestination destination) throws IOException {
        return destination.kind() == Kind.QUEUE
                ? new ChannelReceiver(destination.name())
                : subscribe(channel.queueDeclare().getQueue(), destination);
    }

    @Override
    public Receiver subscribeDurably(ContractDestination topic, String name) throws IOException {
        return subscribe(channel.queueDeclare(name, true, false, false, null).getQueue(), topic);
    }

    private Receiver subscribe(String queue, ContractDestination topic) throws IOException {
        channel.queueBind(queue, TOPICS, topic.name());
        return new ChannelReceiver(queue);
    }

    @Override
    public void unsubscribe(String name) throws IOException {
        channel.queueDelete(name);
    }

    @Override
    public ContractDestination temporaryQueue() throws IOException {
        return ContractDestination.queue(channel.queueDeclare("", false, true, false, null).getQueue());
    }

    @Override
    public void commit() throws IOException {
        channel.txCommit();
    }

    /** Unlike a JMS client, this one keeps its prefetched messages, so a test must receive them all first. */
    @Override
    public void rollback() throws IOException {
        if (mode == AckMode.TRANSACTED) {
            channel.txRollback();
        }
        channel.basicRecover();
    }

    @Override
    public void close() throws Exception {
        channel.close();
    }

    private final class ChannelReceiver implements Receiver {

        private final BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
        private final String consumerTag;
        private long lastTag;

        ChannelReceiver(String queue) throws IOException {
            consumerTag = channel.basicConsume(queue, (_, delivery) -> deliveries.add(delivery), _ -> {});
        }

        @Override
        public ContractMessage poll(long timeoutMillis) throws Exception {
            Delivery delivery = deliveries.poll(timeoutMillis, TimeUnit.MILLISECONDS);
            if (delivery == null) {
                return null;
            }
            lastTag = delivery.getEnvelope().getDeliveryTag();
            if (mode == AckMode.AUTO || mode == AckMode.DUPS_OK) {
                channel.basicAck(lastTag, false);
            }
            BasicProperties properties = delivery.getProperties();
            Map<String, Object> headers = new HashMap<>(Objects.requireNonNullElse(properties.getHeaders(), Map.of()));
            headers.replaceAll((_, value) -> value instanceof LongString ? value.toString() : value);
            return new ContractMessage(
                    new String(delivery.getBody(), StandardCharsets.UTF_8),
                    headers,
                    properties.getCorrelationId(),
                    properties.getReplyTo() == null ? null : ContractDestination.queue(properties.getReplyTo()),
                    delivery.getEnvelope().isRedeliver());
        }

        @Override
        public void settle() throws IOException {
            if (mode == AckMode.CLIENT || mode == AckMode.TRANSACTED) {
                channel.basicAck(lastTag, true);
            }
            if (mode == AckMode.TRANSACTED) {
                channel.txCommit();
            }
        }

        @Override
        public void close() throws IOException {
            channel.basicCancel(consumerTag);
        }
    }
}
