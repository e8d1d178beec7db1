package io.sluicemq.crash.cluster;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.crash.CrashLoadClient;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A client that is connected directly to the holder of a virtual host for one round. If the fault spares both, the client
 * must keep its connection, and must keep logging in and receiving confirms. Its queue is a backlog for the moves.
 */
final class ShardBystander implements AutoCloseable {
    private static final String QUEUE = "bystander";
    private static final int BACKLOG = 2_000;
    private static final byte[] BODY = new byte[3_000];
    private static final int PAUSE_MILLIS = 50;
    private static final int MESSAGES_PER_LOGIN = 5;

    private final String virtualHost;
    private final String shard;
    private final int port;
    private final AtomicLong logins = new AtomicLong();
    private volatile Exception failure;
    private volatile long lastConfirmNanos;
    private volatile long longestGapNanos;
    private volatile boolean closed;

    /** Fills the backlog and starts. */
    ShardBystander(String virtualHost, String shard, int port) throws Exception {
        this.virtualHost = virtualHost;
        this.shard = shard;
        this.port = port;
        try (Connection connection = CrashLoadClient.connect(port, virtualHost)) {
            Channel channel = connection.createChannel();
            channel.confirmSelect();
            for (int i = channel.queueDeclare(QUEUE, true, false, false, Map.of("x-max-length", BACKLOG))
                    .getMessageCount(); i < BACKLOG; i++) {
                channel.basicPublish("", QUEUE, i % 2 == 0 ? MessageProperties.PERSISTENT_BASIC : null, BODY);
            }
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }
        lastConfirmNanos = System.nanoTime();
        Thread.ofPlatform().daemon().name("bystander of " + virtualHost).start(this::run);
    }

    String virtualHost() {
        return virtualHost;
    }

    String shard() {
        return shard;
    }

    private void run() {
        while (!closed) {
            try {
                if (failure != null) {
                    Thread.sleep(PAUSE_MILLIS);
                }
                Connection connection = CrashLoadClient.connect(port, virtualHost);
                try (AutoCloseable _ = () -> connection.abort(1_000)) {
                    publish(connection.createChannel());
                }
            } catch (Exception e) {
                failure = failure == null ? e : failure;
            }
        }
    }

    private void publish(Channel channel) throws Exception {
        channel.confirmSelect();
        for (int i = 0; !closed; i++) {
            channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC, BODY);
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            longestGapNanos = longestGap().toNanos();
            lastConfirmNanos = System.nanoTime();
            if (i % MESSAGES_PER_LOGIN == 0) {
                CrashLoadClient.connect(port, virtualHost).close();
                logins.incrementAndGet();
            }
            Thread.sleep(PAUSE_MILLIS);
        }
    }

    /** Returns the number of logins, each of which has followed a confirm. */
    long logins() {
        return logins.get();
    }

    /** Returns the first failure, or null. */
    Exception failure() {
        return failure;
    }

    /** Returns the longest time without a confirm. */
    Duration longestGap() {
        return Duration.ofNanos(Math.max(longestGapNanos, System.nanoTime() - lastConfirmNanos));
    }

    @Override
    public void close() {
        closed = true;
    }
}
