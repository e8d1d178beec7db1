package io.sluicemq.campaign.slow;

import com.rabbitmq.client.AlreadyClosedException;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Publishes numbered messages at a fixed rate, on its own thread, until closed. */
final class FixedRateProducer implements AutoCloseable {

    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Connection connection;
    private final Channel channel;
    private final Thread thread;
    private volatile boolean closing;
    private volatile long published;

    FixedRateProducer(Connection connection, String key, int perSecond, int bytes) throws IOException {
        this.connection = connection;
        this.channel = connection.createChannel();
        this.thread = Thread.ofPlatform().name("producer").start(() -> run(key, perSecond, bytes));
    }

    private void run(String key, int perSecond, int bytes) {
        long start = System.nanoTime();
        long step = 0;
        try {
            while (!closing) {
                long due = (step + 1) * STEP_NANOS * perSecond / TimeUnit.SECONDS.toNanos(1)
                        - step * STEP_NANOS * perSecond / TimeUnit.SECONDS.toNanos(1);
                for (long i = 0; i < due && !closing; i++) {
                    byte[] body = ByteBuffer.allocate(Math.max(Long.BYTES, bytes)).putLong(published).array();
                    channel.basicPublish("amq.topic", key, MessageProperties.MINIMAL_BASIC, body);
                    published++;
                }
                step++;
                long ahead = start + step * STEP_NANOS - System.nanoTime();
                if (ahead > 0) {
                    LockSupport.parkNanos(ahead);
                } else if (-ahead > TimeUnit.SECONDS.toNanos(1)) {
                    start -= ahead; // was blocked: do not catch up
                }
            }
        } catch (IOException | AlreadyClosedException e) {
            if (!closing) {
                throw new IllegalStateException("the producer failed unexpectedly", e);
            }
        }
    }

    long published() {
        return published;
    }

    /** Aborts the connection, even if it is blocked. */
    @Override
    public void close() {
        closing = true;
        connection.abort(1_000);
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
