package io.sluicemq.benchmark;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.AMQP.Queue;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Command;
import com.rabbitmq.client.ConfirmListener;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.bench.ConfirmWindow;
import io.sluicemq.bench.FirstFailureRecorder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import org.HdrHistogram.SingleWriterRecorder;

/**
 * Fills durable queues with numbered persistent messages, then drains them and checks for loss, duplicates, corruption
 * and reordering. Message n goes to queue n modulo the queue count; its body is derived from n.
 */
final class BacklogVerifier {

    private static final BasicProperties PERSISTENT =
            new BasicProperties.Builder().deliveryMode(2).build();
    private static final String DELAYING_EXCHANGE = "sluicemq-backlog-delayed";
    private static final int DUE_SPREAD_MILLIS = 5_000;
    private static final int PREFETCH = 500;
    private static final int ACK_EVERY = 50;
    /** Channels subscribe in parallel. Otherwise one round trip per queue would determine the time of a drain. */
    private static final int MAX_CONSUMERS_PER_CHANNEL = 10_000;
    /** Declarations on several channels share the broker's disk syncs. */
    private static final int DECLARING_CHANNELS = 64;
    private static final long REPORT_INTERVAL_SECONDS = 5;
    private static final long STALLED_SECONDS = 15;
    private static final long MAX_MICROS = 3_600_000_000L;

    private final int port;
    private final String[] names;
    private final int queues;
    private final int size;
    private final int window;
    /** 0 unless the messages are scheduled. */
    private long dueAtMillis;

    /**
     * @param size body size in bytes, at least 8
     * @param window maximum unconfirmed messages
     */
    BacklogVerifier(int port, int queues, int size, int window) {
        this.port = port;
        this.queues = queues;
        this.names = IntStream.range(0, queues).mapToObj(i -> "sluicemq-backlog-" + i).toArray(String[]::new);
        this.size = size;
        this.window = window;
    }

    /** @param slowestPerSecond the rate of the slowest five-second interval; {@code perSecond} for shorter runs */
    record Throughput(long messages, double seconds, double perSecond, double slowestPerSecond) {}

    private Connection connect() throws BenchmarkTargetException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        try {
            return factory.newConnection("sluicemq-backlog");
        } catch (IOException | TimeoutException e) {
            throw new BenchmarkTargetException("cannot connect: " + FirstFailureRecorder.reason(e), e);
        }
    }

    void declare() throws BenchmarkTargetException {
        declareAll(false, "cannot declare the queues: ");
    }

    /**
     * Schedules the messages that are published from now on, in scattered order over five seconds. The drain then checks that
     * each arrives once, instead of their order.
     *
     * @return the epoch milliseconds at which the first is due
     */
    long scheduleIn(int seconds) throws BenchmarkTargetException {
        try (Connection connection = connect()) {
            Channel channel = connection.createChannel();
            channel.exchangeDeclare(DELAYING_EXCHANGE, "x-delayed-message", true, false,
                    Map.of("x-delayed-type", "direct"));
            for (String name : names) {
                channel.queueBind(name, DELAYING_EXCHANGE, name);
            }
        } catch (IOException | ShutdownSignalException e) {
            throw new BenchmarkTargetException("cannot declare the exchange: " + FirstFailureRecorder.reason(e), e);
        }
        dueAtMillis = System.currentTimeMillis() + TimeUnit.SECONDS.toMillis(seconds);
        return dueAtMillis;
    }

    private BasicProperties properties(long number) {
        return dueAtMillis == 0
                ? PERSISTENT
                : PERSISTENT.builder()
                        .headers(Map.of("x-delay",
                                dueAtMillis + number * 7919 % DUE_SPREAD_MILLIS - System.currentTimeMillis()))
                        .build();
    }

    /** Returns the total number of ready messages. */
    long depth() throws BenchmarkTargetException {
        return declareAll(true, "queue not found: ");
    }

    /** Returns the total number of ready messages. */
    private long declareAll(boolean passive, String error) throws BenchmarkTargetException {
        try (Connection connection = connect()) {
            List<Channel> channels = new ArrayList<>();
            while (channels.size() < Math.min(queues, DECLARING_CHANNELS)) {
                channels.add(connection.createChannel());
            }
            long depth = 0;
            for (int first = 0; first < queues; first += channels.size()) {
                List<CompletableFuture<Command>> responses = new ArrayList<>();
                for (int i = 0; i < channels.size() && first + i < queues; i++) {
                    responses.add(channels.get(i).asyncCompletableRpc(
                            new Queue.Declare.Builder().queue(names[first + i]).durable().passive(passive).build()));
                }
                for (CompletableFuture<Command> response : responses) {
                    depth += ((Queue.DeclareOk) response.join().getMethod()).getMessageCount();
                }
            }
            return depth;
        } catch (IOException | ShutdownSignalException | CompletionException e) {
            Throwable cause = e instanceof CompletionException ? e.getCause() : e;
            throw new BenchmarkTargetException(error + FirstFailureRecorder.reason(cause), e);
        }
    }

    private byte[] body(long number, byte[] body) {
        ByteBuffer.wrap(body).putLong(0, number);
        for (int i = Long.BYTES; i < body.length; i++) {
            body[i] = (byte) (number + i);
        }
        return body;
    }

    private boolean isIntact(byte[] body) {
        if (body.length != size) {
            return false;
        }
        long number = ByteBuffer.wrap(body).getLong(0);
        for (int i = Long.BYTES; i < body.length; i++) {
            if (body[i] != (byte) (number + i)) {
                return false;
            }
        }
        return true;
    }

    /** Publishes messages {@code from} to {@code to - 1} and waits for all confirms. */
    Throughput fill(long from, long to, LongConsumer progress) throws BenchmarkTargetException, InterruptedException {
        ConfirmWindow confirms = new ConfirmWindow(window, new SingleWriterRecorder(MAX_MICROS, 2));
        AtomicReference<String> lost = new AtomicReference<>();
        try (Connection connection = connect()) {
            connection.addShutdownListener(signal -> {
                if (!signal.isInitiatedByApplication()) {
                    lost.compareAndSet(null, FirstFailureRecorder.reason(signal));
                    confirms.stop();
                }
            });
            Channel channel = connection.createChannel();
            channel.confirmSelect();
            channel.addConfirmListener(new ConfirmListener() {
                @Override
                public void handleAck(long tag, boolean multiple) {
                    confirms.ack(tag, multiple, System.nanoTime());
                }

                @Override
                public void handleNack(long tag, boolean multiple) {
                    confirms.nack(tag, multiple, System.nanoTime());
                }
            });
            Meter meter = new Meter(progress);
            byte[] body = new byte[size];
            for (long n = from; n < to && confirms.awaitCapacity(); n++) {
                confirms.onSend(System.nanoTime());
                channel.basicPublish(dueAtMillis == 0 ? "" : DELAYING_EXCHANGE, names[(int) (n % queues)],
                        properties(n), body(n, body));
                meter.update(n + 1 - from);
            }
            long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(STALLED_SECONDS);
            while (confirms.acked() < to - from && lost.get() == null && confirms.nacked() == 0) {
                if (System.nanoTime() > end) {
                    throw new BenchmarkTargetException(
                            (to - from - confirms.acked()) + " messages were never confirmed");
                }
                TimeUnit.MILLISECONDS.sleep(1);
            }
            if (confirms.nacked() > 0) {
                throw new BenchmarkTargetException(confirms.nacked() + " messages were rejected");
            }
            if (lost.get() != null) {
                throw new BenchmarkTargetException(
                        "the connection was lost while messages were published: " + lost.get());
            }
            return meter.throughput(to - from);
        } catch (IOException | ShutdownSignalException e) {
            throw new BenchmarkTargetException("cannot publish: " + FirstFailureRecorder.reason(e), e);
        }
    }

    /** Consumes messages 0 to {@code expected - 1} and verifies that the queues are then empty. */
    Throughput drain(long expected, LongConsumer progress) throws BenchmarkTargetException, InterruptedException {
        AtomicLong received = new AtomicLong();
        AtomicReference<String> failure = new AtomicReference<>();
        Meter meter = new Meter(progress);
        Throughput throughput;
        try (Connection connection = connect()) {
            connection.addShutdownListener(signal -> {
                if (!signal.isInitiatedByApplication()) {
                    failure.compareAndSet(null, "the connection was lost: " + FirstFailureRecorder.reason(signal));
                }
            });
            List<Channel> channels = new ArrayList<>();
            List<Thread> subscribers = new ArrayList<>();
            for (int first = 0; first < queues; first += MAX_CONSUMERS_PER_CHANNEL) {
                Channel channel = connection.createChannel();
                channels.add(channel);
                channel.basicQos(PREFETCH);
                int end = Math.min(queues, first + MAX_CONSUMERS_PER_CHANNEL);
                AtomicLong remaining = new AtomicLong(
                        IntStream.range(first, end).mapToLong(i -> Math.ceilDiv(expected - i, queues)).sum());
                int start = first;
                subscribers.add(Thread.ofPlatform().daemon().start(() -> {
                    try {
                        for (int i = start; i < end; i++) {
                            channel.basicConsume(names[i], false,
                                    new VerifyingConsumer(channel, i, remaining, received, failure));
                        }
                    } catch (IOException | ShutdownSignalException e) {
                        failure.compareAndSet(null, "cannot consume: " + FirstFailureRecorder.reason(e));
                    }
                }));
            }
            long lastProgress = System.nanoTime();
            long last = 0;
            while (last < expected && failure.get() == null) {
                TimeUnit.MILLISECONDS.sleep(1);
                long now = received.getAcquire();
                if (now != last) {
                    lastProgress = System.nanoTime();
                    last = now;
                    meter.update(now);
                } else if (System.nanoTime() - lastProgress > TimeUnit.SECONDS.toNanos(STALLED_SECONDS)) {
                    throw new BenchmarkTargetException(String.format(
                            "received %,d of %,d messages, then stalled for %d s", now, expected, STALLED_SECONDS));
                }
            }
            throughput = meter.throughput(last);
            for (Thread subscriber : subscribers) {
                subscriber.join();
            }
            for (Channel channel : channels) {
                channel.close();
            }
        } catch (IOException | TimeoutException | ShutdownSignalException e) {
            throw new BenchmarkTargetException("cannot consume: " + FirstFailureRecorder.reason(e), e);
        }
        if (failure.get() != null) {
            throw new BenchmarkTargetException(failure.get());
        }
        long left = depth();
        if (left > 0) {
            throw new BenchmarkTargetException(
                    left + " messages left after the drain: unexpected messages or lost acks");
        }
        return throughput;
    }

    /** Verifies one queue on the library's thread. Acknowledgements are batched across the channel. */
    private final class VerifyingConsumer extends DefaultConsumer {
        private final int queue;
        /** The number of messages that the channel has yet to receive. */
        private final AtomicLong remaining;
        private final AtomicLong received;
        private final AtomicReference<String> failure;
        private final BitSet seen = new BitSet(0);
        private long next;

        VerifyingConsumer(Channel channel, int queue, AtomicLong remaining, AtomicLong received,
                AtomicReference<String> failure) {
            super(channel);
            this.queue = queue;
            this.remaining = remaining;
            this.received = received;
            this.failure = failure;
            this.next = queue;
        }

        @Override
        public void handleDelivery(String tag, Envelope envelope, BasicProperties properties, byte[] body)
                throws IOException {
            if (!isIntact(body)) {
                failure.compareAndSet(null, "corrupt message in " + names[queue] + "; expected message " + next);
                return;
            }
            long number = ByteBuffer.wrap(body).getLong(0);
            if (dueAtMillis != 0) {
                if (seen.get((int) (number / queues))) {
                    failure.compareAndSet(null, names[queue] + " delivered message " + number + " twice");
                }
                seen.set((int) (number / queues));
            } else if (number != next) {
                failure.compareAndSet(null, names[queue] + " delivered message " + number + "; expected " + next);
                return;
            }
            next += queues;
            long left = remaining.decrementAndGet();
            if (left % ACK_EVERY == 0) {
                getChannel().basicAck(envelope.getDeliveryTag(), true);
            }
            received.incrementAndGet();
        }

        @Override
        public void handleCancel(String tag) {
            failure.compareAndSet(null, names[queue] + " was deleted");
        }
    }

    private static final class Meter {
        private final LongConsumer progress;
        private final long start = System.nanoTime();
        private long reported = start;
        private long before;
        private double slowest = Double.MAX_VALUE;

        Meter(LongConsumer progress) {
            this.progress = progress;
        }

        void update(long messages) {
            long now = System.nanoTime();
            if (now - reported >= TimeUnit.SECONDS.toNanos(REPORT_INTERVAL_SECONDS)) {
                slowest = Math.min(slowest, (messages - before) / ((now - reported) / 1e9));
                reported = now;
                before = messages;
                progress.accept(messages);
            }
        }

        Throughput throughput(long messages) {
            double seconds = (System.nanoTime() - start) / 1e9;
            double perSecond = messages / seconds;
            return new Throughput(messages, seconds, perSecond, Math.min(slowest, perSecond));
        }
    }
}
