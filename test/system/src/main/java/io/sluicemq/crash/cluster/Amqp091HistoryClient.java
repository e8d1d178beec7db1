package io.sluicemq.crash.cluster;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.crash.CrashLoadClient;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The RabbitMQ Java client. A nack or channel error is a violation, because an unknown outcome has no response. */
final class Amqp091HistoryClient implements HistoryClient {
    private final Connection connection;
    private final Channel confirming;
    private final Channel transacted;
    private final String queue;
    private BlockingQueue<Delivery> deliveries;

    Amqp091HistoryClient(int port, String virtualHost, String queue) throws IOException, TimeoutException {
        this.queue = queue;
        connection = CrashLoadClient.connect(port, virtualHost);
        confirming = connection.createChannel();
        confirming.confirmSelect();
        transacted = connection.createChannel();
        transacted.txSelect();
    }

    @Override
    public void publish(byte[] body, boolean transactional) throws IOException, InterruptedException, TimeoutException {
        if (transactional) {
            transacted.basicPublish(EXCHANGE, queue, MessageProperties.PERSISTENT_BASIC, body);
        } else {
            publishAll(List.of(body));
        }
    }

    @Override
    public void publishAll(List<byte[]> bodies) throws IOException, InterruptedException, TimeoutException {
        for (byte[] body : bodies) {
            confirming.basicPublish(EXCHANGE, queue, MessageProperties.PERSISTENT_BASIC, body);
        }
        boolean accepted = confirming.waitForConfirms(TestDeadline.MILLIS);
        ClusterHistory.check(accepted, "a publish was rejected", queue);
    }

    @Override
    public Received receive() throws IOException, InterruptedException {
        if (deliveries == null) {
            deliveries = new LinkedBlockingQueue<>();
            transacted.basicConsume(queue, false, (_, delivery) -> deliveries.add(delivery), _ -> {});
        }
        Delivery next = deliveries.poll(RECEIVE_MILLIS, TimeUnit.MILLISECONDS);
        if (next == null) {
            CrashLoadClient.pause(transacted, 0);
            return null;
        }
        transacted.basicAck(next.getEnvelope().getDeliveryTag(), false);
        return new Received(next.getBody(), next.getEnvelope().isRedeliver());
    }

    @Override
    public void commit() throws IOException {
        transacted.txCommit();
    }

    @Override
    public void rollback() throws IOException {
        transacted.txRollback();
    }

    @Override
    public void close() {
        connection.abort(1_000);
        for (Channel channel : List.of(confirming, transacted)) {
            var reason = channel.getCloseReason();
            ClusterHistory.check(reason == null || reason.isHardError() || isRefusedUpload(reason),
                    "a request failed", reason);
        }
    }

    /** A body that is still arriving when the disk fails is refused. That outcome is known, so it has a response. */
    private static boolean isRefusedUpload(ShutdownSignalException closed) {
        return closed.getReason() instanceof AMQP.Channel.Close close && close.getReplyCode() == AMQP.RESOURCE_ERROR
                && close.getReplyText().contains("cannot store the message body: journal write failed");
    }
}
