package io.sluicemq.crash.cluster;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultSaslConfig;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.RealClients;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TestDeadline;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Checks that the messages of a delayed exchange survive a failover on a small heap, and arrive on time. */
@Command(name = "delayed-messages", mixinStandardHelpOptions = true, sortOptions = false, showDefaultValues = true,
        description = "Publishes to a delayed exchange of a cluster in random order, kills the leader, and checks that"
                + " each message arrives once, none early, and 99 %% on time.")
public final class DelayedMessagesCampaign implements Callable<Integer> {
    private static final String NAME = "reminders";
    private static final int BODY_BYTES = 200;
    private static final int CONFIRM_BATCH = 500;
    private static final int NOT_RECEIVED = Integer.MIN_VALUE;

    @Option(names = "--messages", description = "Number of delayed messages.")
    private int messages = 1_000_000;

    @Option(names = "--rate", description = "Messages that become due per second.")
    private int rate = 1000;

    @Option(names = "--paced",
            description = "Only so many become due at the rate. The others follow at once, and may be late.")
    private int paced = Integer.MAX_VALUE;

    @Option(names = "--lead-seconds",
            description = "Time for the publishes and the failover, before the first message is due.")
    private int leadSeconds = 240;

    @Option(names = "--max-late-millis", description = "Limit for the 99th percentile of the lateness.")
    private int maxLateMillis = 1000;

    @Option(names = "--heap", description = "Heap of each node.")
    private String heap = "128m";

    private final AtomicInteger received = new AtomicInteger();
    /** By message number. The consumer's thread writes an element before it increments {@link #received}. */
    private int[] lateMillis;
    private long firstDueMillis;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DelayedMessagesCampaign()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        paced = Math.min(paced, messages);
        lateMillis = new int[messages];
        Arrays.fill(lateMillis, NOT_RECEIVED);
        Path directory = Files.createTempDirectory("sluicemq-delayed-");
        System.out.println("Data and logs: " + directory);
        try (var cluster = ClusterProcesses.direct(directory, Duration.ofSeconds(2))) {
            cluster.useCommand(BrokerJvm.uncachedCommand("-Xmx" + heap));
            cluster.startAll();
            cluster.initialize();
            String leader = cluster.awaitHealthy();
            firstDueMillis = System.currentTimeMillis() + leadSeconds * 1000L;
            publish(cluster.port(leader));
            report("published and confirmed");
            cluster.checkLogs();
            cluster.kill(leader);
            cluster.start(leader);
            String next = cluster.awaitHealthy();
            report("killed the leader " + leader + "; now " + next + " leads");
            ClusterHistory.check(System.currentTimeMillis() < firstDueMillis,
                    "messages were due before the failover ended", "increase --lead-seconds");
            consume(cluster, cluster.port(next));
            cluster.checkLogs();
        }
        int[] sorted = Arrays.stream(lateMillis, 0, paced).sorted().toArray();
        int p99 = sorted[(int) Math.ceil(0.99 * paced) - 1];
        System.out.printf(Locale.ROOT,
                "%s: %,d messages arrived once and none early. Lateness of %,d at %,d per second:"
                        + " median %d ms, 99th percentile %d ms, maximum %d ms%n",
                p99 <= maxLateMillis ? "PASSED" : "FAILED",
                messages, paced, rate, sorted[paced / 2], p99, sorted[paced - 1]);
        if (p99 > maxLateMillis) {
            return 1;
        }
        FileTrees.delete(directory);
        return 0;
    }

    private void report(String step) {
        System.out.printf(Locale.ROOT, "%6.1f s: %s%n",
                leadSeconds + (System.currentTimeMillis() - firstDueMillis) / 1000.0, step);
    }

    /** The broker starts a delay on receipt, so the lateness includes the time that the publish takes to reach it. */
    private long dueMillis(int number) {
        return firstDueMillis + Math.min(number, paced) * 1000L / rate + (number < paced ? 0 : 2L * maxLateMillis);
    }

    private static Connection connect(int port) throws Exception {
        ConnectionFactory factory = RealClients.rabbitMq(BrokerUnderTest.at("amqp://127.0.0.1:" + port));
        factory.setSaslConfig(DefaultSaslConfig.ANONYMOUS);
        return factory.newConnection();
    }

    private void publish(int port) throws Exception {
        List<Integer> order = new ArrayList<>(IntStream.range(0, messages).boxed().toList());
        Collections.shuffle(order, new Random(1));
        try (Connection connection = connect(port)) {
            Channel channel = connection.createChannel();
            channel.exchangeDeclare(NAME, "x-delayed-message", true, false, Map.of("x-delayed-type", "direct"));
            channel.confirmSelect();
            for (int i = 0; i < messages; i++) {
                int number = order.get(i);
                long delayMillis = dueMillis(number) - System.currentTimeMillis();
                ClusterHistory.check(delayMillis > 0, "a message is due before it is published",
                        "increase --lead-seconds");
                channel.basicPublish(NAME, NAME,
                        new BasicProperties.Builder().deliveryMode(2).headers(Map.of("x-delay", delayMillis)).build(),
                        ByteBuffer.allocate(BODY_BYTES).putInt(number).array());
                if (i % CONFIRM_BATCH == CONFIRM_BATCH - 1 || i == messages - 1) {
                    channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
                }
            }
        }
    }

    /** The queue is declared only now, so the exchange cannot have routed a message before the failover. */
    private void consume(ClusterProcesses cluster, int port) throws Exception {
        try (Connection connection = connect(port)) {
            Channel channel = connection.createChannel();
            channel.queueDeclare(NAME, true, false, false, Map.of());
            channel.queueBind(NAME, NAME, NAME);
            channel.basicQos(1000);
            channel.basicConsume(NAME, false, (_, delivery) -> {
                int number = ByteBuffer.wrap(delivery.getBody()).getInt();
                long late = System.currentTimeMillis() - dueMillis(number);
                if (late < 0 || lateMillis[number] != NOT_RECEIVED) {
                    cluster.reportViolation(new AssertionError(
                            "message " + number + " arrived " + (late < 0 ? -late + " ms early" : "twice")));
                }
                lateMillis[number] = (int) late;
                received.incrementAndGet();
                channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
            }, _ -> cluster.reportViolation(new AssertionError("the consumer was cancelled")));
            Thread.sleep(Math.max(0, firstDueMillis - System.currentTimeMillis()));
            while (received.get() < messages) {
                int before = received.get();
                cluster.await("more than " + before + " messages arrive", () -> received.get() > before);
                if (received.get() * 10L / messages > before * 10L / messages) {
                    report(received.get() + " messages have arrived");
                }
            }
            cluster.await("no message was early or duplicated", () -> true);
        }
    }
}
