package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/** Writes a stream over AMQP 0-9-1, in which each message starts with its expected offset, and verifies it. */
record StreamLoadClient(int port, int bodyBytes) {
    static final int UNCONFIRMED = 2_000;
    static final int PREFETCH = 1_000;

    private static final int ACK_BATCH = 100;
    private static final String STREAM = "stream";
    private static final long STALL_SECONDS = 120;

    private Connection connect() throws IOException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }

    /** Fills a new stream, and returns the confirmed messages per second. */
    double write(long messages) throws IOException, TimeoutException, InterruptedException {
        try (Connection connection = connect()) {
            Channel channel = connection.createChannel();
            channel.queueDeclare(STREAM, true, false, false, Map.of("x-queue-type", "stream"));
            channel.confirmSelect();
            Semaphore window = new Semaphore(UNCONFIRMED);
            AtomicLong confirmed = new AtomicLong();
            channel.addConfirmListener(
                    (tag, _) -> window.release((int) Math.max(0, tag - confirmed.getAndAccumulate(tag, Math::max))),
                    (_, _) -> {}); // the wait for all confirms reports a rejection
            ByteBuffer body = ByteBuffer.allocate(bodyBytes);
            long start = System.nanoTime();
            for (long i = 0; i < messages; i++) {
                if (!window.tryAcquire(STALL_SECONDS, TimeUnit.SECONDS)) {
                    throw new TimeoutException("no confirm after " + confirmed + " messages");
                }
                channel.basicPublish("", STREAM, MessageProperties.MINIMAL_PERSISTENT_BASIC,
                        body.putLong(0, i).array());
            }
            channel.waitForConfirmsOrDie(TimeUnit.SECONDS.toMillis(STALL_SECONDS));
            return perSecond(messages, start);
        }
    }

    /**
     * Reads ranges at evenly spaced offsets with one connection each, and returns the messages per second.
     *
     * @param maxRead limits the messages of all ranges together
     * @param whileOpen runs at the end, while all consumers wait at their offsets
     */
    double read(long messages, long maxRead, int readers, Callable<?> whileOpen) throws Exception {
        List<Connection> connections = new ArrayList<>();
        try {
            for (int i = 0; i < readers; i++) {
                connections.add(connect());
            }
            long each = Math.min(messages, maxRead) / readers;
            LongAdder received = new LongAdder();
            CompletableFuture<?>[] parts = new CompletableFuture<?>[readers];
            long start = System.nanoTime();
            for (int i = 0; i < readers; i++) {
                long from = messages * i / readers;
                parts[i] = readRange(connections.get(i).createChannel(), from, from + each, received);
            }
            awaitWhileProgressing(CompletableFuture.allOf(parts), received);
            double rate = perSecond(each * readers, start);
            whileOpen.call();
            return rate;
        } finally {
            connections.forEach(Connection::abort);
        }
    }

    private static CompletableFuture<Void> readRange(Channel channel, long from, long to, LongAdder received)
            throws IOException {
        CompletableFuture<Void> done = new CompletableFuture<>();
        channel.basicQos(PREFETCH);
        channel.basicConsume(STREAM, false, Map.of("x-stream-offset", from), (_, delivery) -> {
            long tag = delivery.getEnvelope().getDeliveryTag();
            long expected = from + tag - 1;
            long offset = (Long) delivery.getProperties().getHeaders().get("x-stream-offset");
            long number = ByteBuffer.wrap(delivery.getBody()).getLong();
            received.increment();
            if (offset != expected || number != expected) {
                done.completeExceptionally(
                        new IOException("expected " + expected + ", got message " + number + " at offset " + offset));
            } else if (expected >= to - 1) {
                done.complete(null);
            } else if (tag % ACK_BATCH == 0) {
                channel.basicAck(tag, true);
            }
        }, (_, signal) -> done.completeExceptionally(signal));
        return done;
    }

    private static void awaitWhileProgressing(CompletableFuture<?> done, LongAdder received) throws Exception {
        while (true) {
            long before = received.sum();
            try {
                done.get(STALL_SECONDS, TimeUnit.SECONDS);
                return;
            } catch (TimeoutException e) {
                if (received.sum() == before) {
                    throw new TimeoutException("no delivery after " + before + " messages");
                }
            }
        }
    }

    private static double perSecond(long messages, long startNanos) {
        return messages * 1e9 / (System.nanoTime() - startNanos);
    }
}
