package io.sluicemq.campaign.slow;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** A transient subscriber with a fixed processing time per message. Any thread may read its counters. */
final class FixedDelaySubscriber extends DefaultConsumer implements AutoCloseable {

    private final Connection connection;
    private final long nanosEach;
    private final long sinceNanos;
    private volatile long received;
    private volatile long missed;
    private volatile String closeReason;
    private volatile long closeMillis;
    private long last = -1;

    FixedDelaySubscriber(Connection connection, String key, int prefetch, long millisEach) throws IOException {
        super(connection.createChannel());
        this.connection = connection;
        this.nanosEach = TimeUnit.MILLISECONDS.toNanos(millisEach);
        this.sinceNanos = System.nanoTime();
        Channel channel = getChannel();
        String queue = channel.queueDeclare().getQueue();
        channel.queueBind(queue, "amq.topic", key);
        channel.basicQos(prefetch);
        channel.basicConsume(queue, false, this);
    }

    @Override
    public void handleDelivery(String tag, Envelope envelope, AMQP.BasicProperties properties, byte[] body)
            throws IOException {
        long number = ByteBuffer.wrap(body).getLong();
        if (last >= 0) {
            missed += number - last - 1;
        }
        last = number;
        received++;
        if (nanosEach > 0) {
            LockSupport.parkNanos(nanosEach);
        }
        if (getChannel().isOpen()) {
            getChannel().basicAck(envelope.getDeliveryTag(), false);
        }
    }

    @Override
    public void handleShutdownSignal(String tag, ShutdownSignalException signal) {
        if (signal.getReason() instanceof AMQP.Channel.Close close) {
            closeMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - sinceNanos);
            closeReason = close.getReplyCode() + " " + close.getReplyText();
        }
    }

    long received() {
        return received;
    }

    /** The number of messages missing from the received sequence. */
    long missed() {
        return missed;
    }

    /** The reply code and text with which the broker closed the channel, or null. */
    String closeReason() {
        return closeReason;
    }

    /** Milliseconds from subscribing to the channel close. */
    long closeMillis() {
        return closeMillis;
    }

    @Override
    public void close() {
        connection.abort(1_000);
    }
}
