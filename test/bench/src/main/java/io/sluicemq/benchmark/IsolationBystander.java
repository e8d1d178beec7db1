package io.sluicemq.benchmark;

import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.JMSRuntimeException;
import jakarta.jms.Message;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicIntegerArray;

/**
 * Sends persistent messages of 1 KiB through its own queue at a fixed rate, once. A message's latency lasts from the
 * time at which it was due until it is both confirmed and delivered, so it includes the time that a send is blocked.
 */
final class IsolationBystander implements AutoCloseable {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long GRACE_NANOS = 2 * SECOND;
    private static final String INDEX = "index";

    /**
     * @param rate the completed messages per second of the measurement
     * @param p99Millis infinite if more than 1% of the messages did not complete
     */
    record Result(double rate, double p99Millis) {

        /** @param latencyNanos one element for each completed message */
        static Result of(long[] latencyNanos, int offered, int seconds) {
            long[] sorted = Arrays.stream(latencyNanos).sorted().toArray();
            int rank = Math.ceilDiv(offered * 99, 100);
            return new Result((double) sorted.length / seconds,
                    rank > sorted.length ? Double.POSITIVE_INFINITY : sorted[rank - 1] / 1e6);
        }

        boolean isBlocked() {
            return Double.isInfinite(p99Millis);
        }
    }

    private final int rate;
    private final int seconds;
    private final List<Connection> connections;
    private final Session session;
    private final MessageProducer producer;
    private final AtomicIntegerArray steps;
    private final Queue<Long> latencies = new ConcurrentLinkedQueue<>();
    private final CountDownLatch incomplete;
    private volatile long startNanos;

    /** The consumer has its own connection, as RabbitMQ recommends. */
    IsolationBystander(IsolationEndpoint broker, String queueName, int rate, int seconds)
            throws JMSException, IOException, TimeoutException {
        this.rate = rate;
        this.seconds = seconds;
        steps = new AtomicIntegerArray(rate * seconds);
        incomplete = new CountDownLatch(steps.length());
        Destination queue = broker.queue(queueName);
        connections = List.of(IsolationEndpoint.connect(broker.port()), IsolationEndpoint.connect(broker.port()));
        connections.getLast().createSession().createConsumer(queue).setMessageListener(this::onDelivery);
        session = connections.getFirst().createSession();
        producer = session.createProducer(queue);
    }

    Result measure() throws InterruptedException {
        startNanos = System.nanoTime();
        Thread.ofPlatform().daemon().start(this::send);
        var _ = incomplete.await(seconds * SECOND + GRACE_NANOS, TimeUnit.NANOSECONDS);
        return Result.of(latencies.stream().mapToLong(Long::longValue).toArray(), steps.length(), seconds);
    }

    private long dueNanos(int index) {
        return startNanos + index * SECOND / rate;
    }

    private void send() {
        try {
            for (int i = 0; i < steps.length() && System.nanoTime() - dueNanos(steps.length()) < GRACE_NANOS; i++) {
                int index = i;
                Message message = IsolationEndpoint.message(session, 1024);
                message.setIntProperty(INDEX, index);
                IsolationEndpoint.waitUntil(dueNanos(index));
                producer.send(message, IsolationEndpoint.onConfirm(() -> onStep(index)));
            }
        } catch (JMSException e) {
            System.err.println("  The bystander's send ended with: " + e.getMessage());
        }
    }

    private void onDelivery(Message message) {
        try {
            onStep(message.getIntProperty(INDEX));
        } catch (JMSException e) {
            throw new JMSRuntimeException(e.getMessage(), e.getErrorCode(), e);
        }
    }

    private void onStep(int index) {
        if (steps.incrementAndGet(index) == 2) {
            latencies.add(System.nanoTime() - dueNanos(index));
            incomplete.countDown();
        }
    }

    /** Does not wait, because a connection with a blocked send closes only when the broker stops. */
    @Override
    public void close() {
        connections.forEach(connection -> Thread.ofPlatform().daemon().start(() -> {
            try {
                connection.close();
            } catch (JMSException e) {
                System.err.println("  The bystander's connection ended with: " + e.getMessage());
            }
        }));
    }
}
