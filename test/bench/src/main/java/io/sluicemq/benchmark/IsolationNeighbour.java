package io.sluicemq.benchmark;

import io.sluicemq.testkit.TcpProxy;
import jakarta.jms.DeliveryMode;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.HexFormat;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * The process that runs an {@link IsolationScenario} until it is stopped. Once its load is established, it prints the
 * number of its completed operations ten times per second. A failure before the first operation ends the process.
 */
final class IsolationNeighbour {

    static final int ABANDONED_BYTES = 64 << 10;

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long RAMP_UP_NANOS = 6 * SECOND;
    private static final long BLOCKED_NANOS = 4 * SECOND;
    private static final int CLIENTS = 50;
    private static final int LOGINS_PER_SECOND = 1000;
    private static final int FLOOD_WINDOW = 10_000;

    /** The SASL header, and a sasl-init with PLAIN for guest (AMQP 1.0 §5.3). */
    private static final byte[] SASL_HEADER = HexFormat.of().parseHex("414d515003010000");
    private static final byte[] SASL_INIT =
            HexFormat.of().parseHex("0000002302010000005341c01602a305504c41494ea00c006775657374006775657374");
    /** The AMQP header, and an open with the container ID "c" (§2.7.1). */
    private static final byte[] AMQP_HEADER = HexFormat.of().parseHex("414d515000010000");
    private static final byte[] OPEN = HexFormat.of().parseHex("0000001102000000005310c00401a10163");
    private static final byte[] CLOSE = HexFormat.of().parseHex("0000000c0200000000531845");

    private final IsolationEndpoint broker;
    private final AtomicLong operations = new AtomicLong();
    private volatile long lastOperationNanos;

    private IsolationNeighbour(IsolationEndpoint broker) {
        this.broker = broker;
    }

    /** The arguments are the scenario, the components of the endpoint, and a directory on the broker's disk. */
    public static void main(String[] arguments) throws InterruptedException {
        IsolationScenario scenario = IsolationScenario.valueOf(arguments[0]);
        IsolationNeighbour neighbour = new IsolationNeighbour(
                new IsolationEndpoint(Integer.parseInt(arguments[1]), Boolean.parseBoolean(arguments[2])));
        Thread.ofPlatform().start(() -> neighbour.run(scenario, new File(arguments[3])));
        neighbour.report(scenario);
    }

    private void report(IsolationScenario scenario) throws InterruptedException {
        while (operations.get() == 0) {
            Thread.sleep(100);
        }
        TimeUnit.NANOSECONDS.sleep(RAMP_UP_NANOS);
        while (scenario == IsolationScenario.ABANDONED_QUEUE
                && System.nanoTime() - lastOperationNanos < BLOCKED_NANOS) {
            Thread.sleep(100);
        }
        while (true) {
            IO.println(operations.get());
            Thread.sleep(100);
        }
    }

    private void run(IsolationScenario scenario, File disk) {
        try {
            switch (scenario) {
                case ALONE -> throw new IllegalArgumentException("this scenario has no neighbour");
                case RECONNECT_STORM -> startStorm();
                case FLOODING_PRODUCER -> flood();
                case STALLED_SUBSCRIBERS -> publishToStalledSubscribers();
                case ABANDONED_QUEUE -> fill(disk);
            }
        } catch (Exception e) {
            e.printStackTrace();
            if (operations.get() == 0) { // later, the broker may defend itself by closing the connection
                System.exit(1);
            }
        }
    }

    private void count() {
        lastOperationNanos = System.nanoTime();
        operations.incrementAndGet();
    }

    // ---- messages

    private void flood() throws Exception {
        Destination queue = broker.queue("flood");
        Semaphore window = new Semaphore(FLOOD_WINDOW);
        IsolationEndpoint.connect(broker.port()).createSession().createConsumer(queue)
                .setMessageListener(_ -> window.release());
        publish(queue, DeliveryMode.PERSISTENT, 1024, () -> {
            window.acquireUninterruptibly();
            return 0;
        });
    }

    private void publishToStalledSubscribers() throws Exception {
        TcpProxy proxy = TcpProxy.to(broker.port());
        for (int i = 0; i < CLIENTS; i++) {
            IsolationEndpoint.connect(proxy.port()).createSession().createConsumer(broker.subscription("stalled-" + i));
        }
        proxy.stall(false, true);
        publish(broker.topic(), DeliveryMode.NON_PERSISTENT, 10_000, () -> SECOND / 200);
    }

    /**
     * The peers check their free space only every few seconds. The last part of the disk therefore fills slowly, so
     * that they raise their alarm in time, as they would on a disk of a usual size.
     */
    private void fill(File disk) throws Exception {
        publish(broker.queue("abandoned"), DeliveryMode.PERSISTENT, ABANDONED_BYTES, () -> {
            int mebibytesPerSecond = disk.getUsableSpace() > disk.getTotalSpace() * 0.15 ? 64 : 10;
            return SECOND * ABANDONED_BYTES / (mebibytesPerSecond << 20);
        });
    }

    private void publish(Destination destination, int deliveryMode, int bodyBytes, LongSupplier nextIntervalNanos)
            throws JMSException {
        Session session = IsolationEndpoint.connect(broker.port()).createSession();
        MessageProducer producer = session.createProducer(destination);
        producer.setDeliveryMode(deliveryMode);
        for (long due = System.nanoTime();; due = next(due, nextIntervalNanos.getAsLong())) {
            producer.send(IsolationEndpoint.message(session, bodyBytes), IsolationEndpoint.onConfirm(this::count));
        }
    }

    /** Waits for the next operation and returns its due time. A delay is made up for by at most 0.1 s. */
    private static long next(long dueNanos, long intervalNanos) {
        long next = Math.max(dueNanos + intervalNanos, System.nanoTime() - SECOND / 10);
        IsolationEndpoint.waitUntil(next);
        return next;
    }

    // ---- connections

    private void startStorm() throws IOException {
        logIn();
        for (int i = 0; i < CLIENTS; i++) {
            Thread.ofPlatform().start(() -> {
                for (long due = System.nanoTime();; due = next(due, SECOND * CLIENTS / LOGINS_PER_SECOND)) {
                    try {
                        logIn();
                    } catch (IOException refused) {
                        // The client tries again, and the report shows the lower rate of logins.
                    }
                }
            });
        }
    }

    /** Uses a plain socket, because a JMS connection costs its client more CPU time than it costs the broker. */
    private void logIn() throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), broker.port())) {
            socket.setTcpNoDelay(true);
            socket.setSoLinger(true, 0); // ports in TIME_WAIT would run out
            OutputStream out = socket.getOutputStream();
            DataInputStream in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
            out.write(SASL_HEADER);
            in.skipNBytes(SASL_HEADER.length);
            skipFrame(in);
            out.write(SASL_INIT);
            skipFrame(in);
            out.write(AMQP_HEADER);
            out.write(OPEN);
            in.skipNBytes(AMQP_HEADER.length);
            skipFrame(in);
            out.write(CLOSE);
            skipFrame(in);
            count();
        }
    }

    private static void skipFrame(DataInputStream in) throws IOException {
        in.skipNBytes(in.readInt() - Integer.BYTES);
    }
}
