package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeoutException;

/** The clients of one round: for each linked queue a producer, a competing local consumer and a remote consumer. */
final class BridgeCrashWorkload {

    /** The only queue whose messages are published on broker B. */
    private static final String PULLED = "linked.federation";

    static final List<String> QUEUES = List.of("linked.static", "linked.on-demand", PULLED, "linked.federation.duplex");

    private static final int LOCAL_PREFETCH = 5;
    private static final int REMOTE_PREFETCH = 50;

    private final BridgeReceiptLedger ledger;
    private final CrashReport report;
    private final int firstId;
    private final List<Connection> connections = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final Set<String> notForwarding = ConcurrentHashMap.newKeySet();
    private volatile boolean disconnectExpected;

    BridgeCrashWorkload(BridgeReceiptLedger ledger, CrashReport report) {
        this.ledger = ledger;
        this.report = report;
        this.firstId = ledger.allocate(0);
        notForwarding.addAll(QUEUES);
    }

    void startConsumers(int portA, int portB, Random seeds) throws IOException, TimeoutException {
        Connection a = connect(portA);
        Connection b = connect(portB);
        for (String queue : QUEUES) {
            start(queue.equals(PULLED) ? b : a, seeds,
                    (connection, random) -> consume(connection, random, queue, false));
            start(queue.equals(PULLED) ? a : b, seeds,
                    (connection, random) -> consume(connection, random, queue, true));
        }
    }

    void startProducers(int portA, int portB, Random seeds) throws IOException, TimeoutException {
        Connection a = connect(portA);
        Connection b = connect(portB);
        for (String queue : QUEUES) {
            start(queue.equals(PULLED) ? b : a, seeds, (connection, random) -> produce(connection, random, queue));
        }
    }

    /** Returns the queues whose remote consumer has not yet received a message published in this round. */
    Set<String> notForwarding() {
        return Set.copyOf(notForwarding);
    }

    void expectDisconnect() {
        disconnectExpected = true;
    }

    void stop() throws InterruptedException {
        expectDisconnect();
        connections.forEach(connection -> connection.abort(20));
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private Connection connect(int port) throws IOException, TimeoutException {
        connections.add(CrashLoadClient.connect(port));
        return connections.getLast();
    }

    private void start(Connection connection, Random seeds, CrashLoadClient client) {
        Random random = new Random(seeds.nextLong());
        threads.add(Thread.ofPlatform().daemon().start(() -> {
            try {
                client.run(connection, random);
            } catch (IOException | TimeoutException | InterruptedException | RuntimeException e) {
                if (!disconnectExpected) {
                    report.fault("a client failed: " + e + ", caused by " + e.getCause());
                }
            }
        }));
    }

    private void produce(Connection connection, Random random, String queue) throws IOException, InterruptedException {
        Channel channel = connection.createChannel();
        channel.confirmSelect();
        while (true) {
            int count = 1 + random.nextInt(40);
            int first = ledger.allocate(count);
            for (int i = 0; i < count; i++) {
                int bytes = VerifiableBody.MIN_BYTES + random.nextInt(random.nextInt(500) == 0 ? 300_000 : 1_000);
                channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC,
                        VerifiableBody.of(first + (long) i, bytes));
            }
            channel.waitForConfirmsOrDie();
            ledger.confirm(first, count);
            CrashLoadClient.pause(channel, random.nextLong(20_000_000));
        }
    }

    private void consume(Connection connection, Random random, String queue, boolean remote) throws IOException {
        Channel channel = connection.createChannel();
        BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
        var properties = MessageProperties.PERSISTENT_BASIC.builder()
                .type(queue + (remote ? " across the link" : " locally"))
                .build();
        channel.txSelect();
        channel.basicQos(remote ? REMOTE_PREFETCH : LOCAL_PREFETCH);
        channel.basicConsume(queue, false, (tag, delivery) -> deliveries.add(delivery), tag -> {});
        while (true) {
            CrashLoadClient.pause(channel, random.nextLong(remote ? 20_000_000 : 60_000_000));
            List<Delivery> batch = new ArrayList<>();
            if (deliveries.drainTo(batch) == 0) {
                continue;
            }
            ByteBuffer receipt = ByteBuffer.allocate(batch.size() * Integer.BYTES);
            for (Delivery delivery : batch) {
                int id = (int) VerifiableBody.read(delivery.getBody());
                receipt.putInt(id);
                if (remote && id >= firstId) {
                    notForwarding.remove(queue);
                }
            }
            channel.basicPublish("", BridgeReceiptLedger.QUEUE, properties, receipt.array());
            channel.basicAck(batch.getLast().getEnvelope().getDeliveryTag(), true);
            channel.txCommit();
        }
    }
}
