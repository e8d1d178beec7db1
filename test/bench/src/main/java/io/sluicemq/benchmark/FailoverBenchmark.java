package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.cli.UsageErrorHandler;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code test/run failover}: measures the longest gap between confirms when the leader of a cluster changes. One client
 * starts on the leader and one on a follower. The former leader is restarted after each sample, so the successor has
 * never led. A sample starts when the nodes are idle, because their compilers share the processors after a restart.
 */
@Command(
        name = "failover",
        sortOptions = false,
        showDefaultValues = true,
        description = "Measure failovers with default settings and TLS between the nodes. Use an idle machine.",
        footer = {"", "Exit code: 1 if a median exceeds its target; 2 on usage errors."})
public final class FailoverBenchmark implements Callable<Integer> {
    static final String OWN_SETTINGS = "default settings, TLS between the nodes";

    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration SETTLE_TIME = Duration.ofSeconds(1);
    /** Longer than RabbitMQ needs to act on SIGTERM. */
    private static final Duration RABBITMQ_FAILOVER_TIME = Duration.ofSeconds(4);
    private static final int DECLARING_CHANNELS = 100;
    private static final int MESSAGES_PER_QUEUE = 20;

    /** In the order of execution. A row keeps the queues and messages of those before it. */
    enum Row {
        TRANSFER(500),
        SIGTERM(500),
        KILL(1_000),
        /** A transfer with many idle connections, until each has a confirm again. */
        CONNECTIONS(3_000),
        /** SIGTERM with many queues. */
        QUEUES(1_500),
        /** The leader's packets to and from the other nodes are lost. It has a cluster of its own, with proxies. */
        PARTITION(2_000),
        /** SIGKILL with many messages. It has a cluster of its own. */
        BACKLOG(5_000);

        private final int targetMillis;

        Row(int targetMillis) {
            this.targetMillis = targetMillis;
        }
    }

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Mixin
    private SampleFileOption samples;

    @Option(names = "--rows", split = ",", paramLabel = "ROW", description = "Any of ${COMPLETION-CANDIDATES}.")
    private List<Row> rows = List.copyOf(EnumSet.range(Row.TRANSFER, Row.PARTITION));

    @Option(names = "--repeats", paramLabel = "N", description = "Samples of each row.")
    private int repeats = 5;

    @Option(names = "--connections", paramLabel = "N", description = "Connections of the row CONNECTIONS.")
    private int connections = 1_000;

    @Option(names = "--queues", paramLabel = "N", description = "Queues of the row QUEUES, with 20 messages each.")
    private int queues = 10_000;

    @Option(names = "--messages", paramLabel = "N", description = "Messages of the row BACKLOG.")
    private int messages = 10_000_000;

    @Option(names = "--size", paramLabel = "BYTES", description = "Body size of stored messages, from 1 to 4,000.")
    private int size = 100;

    @Option(names = "--rabbitmq",
            description = "Measure the rows up to KILL with a quorum queue of RabbitMQ instead. Needs micromamba.")
    private boolean rabbitMq;

    @Option(names = "--logs", description = "Print what the nodes log during each sample.")
    private boolean logs;

    private long confirmed;
    private boolean missed;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FailoverBenchmark())
                .setParameterExceptionHandler(new UsageErrorHandler())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (Math.min(messages, Math.min(queues, connections)) < 0 || size < 1 || size > 4_000 || repeats < 1) {
            throw new CommandLine.ParameterException(new CommandLine(this), "an option is out of range");
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        if (rabbitMq) {
            measureRabbitMq();
            return 0;
        }
        measureOnOneCluster(EnumSet.range(Row.TRANSFER, Row.QUEUES));
        measureOnOneCluster(EnumSet.of(Row.PARTITION));
        measureOnOneCluster(EnumSet.of(Row.BACKLOG));
        return samples.exitCode(!missed);
    }

    private void measureRabbitMq() throws Exception {
        try (var sandbox = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
            var cluster = new RabbitMqCluster(sandbox);
            for (Row row : EnumSet.range(Row.TRANSFER, Row.KILL)) {
                if (rows.contains(row)) {
                    measure(cluster, row);
                }
            }
        }
    }

    private void measureOnOneCluster(Set<Row> group) throws Exception {
        group.retainAll(rows);
        if (group.isEmpty()) {
            return;
        }
        var target = new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
        try (var sandbox = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
            target.prepareCluster(sandbox);
            var cluster = BenchmarkCluster.withTls(sandbox, target.launcher(), group.contains(Row.PARTITION));
            confirmed = 0;
            for (Row row : group) {
                fill(cluster.port(cluster.awaitLeader()), row == Row.QUEUES ? queues : 0,
                        row == Row.BACKLOG ? messages : 0);
                measure(cluster, row);
            }
        }
    }

    private void measure(FailoverTarget cluster, Row row) throws Exception {
        long[] millis = new long[repeats];
        int failedAttempts = 0;
        for (int i = 0; i < repeats; i++) {
            int leader = cluster.awaitLeader();
            List<FailoverClient> clients = new ArrayList<>();
            try {
                int idle = row == Row.CONNECTIONS ? connections : 0;
                for (int n = 0; n < idle; n++) {
                    clients.add(new FailoverClient(cluster::port, n % BenchmarkCluster.NODES, true));
                }
                awaitConfirms(clients, FailoverClient::hasConnected);
                MachineInfo.awaitIdleProcesses();
                for (int n = 0; n < 2; n++) {
                    clients.add(new FailoverClient(cluster::port, (leader + n) % BenchmarkCluster.NODES, false));
                }
                millis[i] = sample(cluster, row, leader, clients);
                samples.add(BenchmarkSample.ofOutage(row.name().toLowerCase(Locale.ROOT),
                        rabbitMq ? "rabbitmq" : SluiceMqClusterTarget.NAME,
                        rabbitMq ? "a quorum queue, default settings, no TLS" : OWN_SETTINGS, millis[i]));
                failedAttempts += clients.stream().mapToInt(FailoverClient::failedAttempts).sum();
            } finally {
                for (FailoverClient client : clients) {
                    client.close();
                    confirmed += client.confirms();
                }
            }
            cluster.kill(leader);
            if (row == Row.PARTITION) {
                ((BenchmarkCluster) cluster).isolate(leader, false);
            }
            cluster.start(leader);
        }
        fill(cluster.port(cluster.awaitLeader()), 0, 0);
        long[] sorted = Arrays.stream(millis).sorted().toArray();
        long median = (sorted[(repeats - 1) / 2] + sorted[repeats / 2]) / 2;
        missed |= median > row.targetMillis;
        System.out.printf("%-12s median %,6d ms, target %,5d ms, samples %s, %,d failed connection attempts%n",
                row.name().toLowerCase(Locale.ROOT), median, row.targetMillis, Arrays.toString(millis), failedAttempts);
    }

    /** Returns the longest gap of any client in milliseconds. */
    private long sample(FailoverTarget cluster, Row row, int leader, List<FailoverClient> clients) throws Exception {
        awaitConfirms(clients, FailoverClient::hasConnected);
        Thread.sleep(SETTLE_TIME);
        long[] logged = new long[BenchmarkCluster.NODES];
        for (int node = 0; node < logged.length; node++) {
            logged[node] = Files.size(cluster.log(node));
        }
        LocalTime start = LocalTime.now(ZoneId.systemDefault());
        clients.forEach(FailoverClient::reset);
        switch (row) {
            case TRANSFER, CONNECTIONS -> cluster.transfer(leader);
            case SIGTERM, QUEUES -> cluster.terminate(leader);
            case KILL, BACKLOG -> cluster.kill(leader);
            case PARTITION -> ((BenchmarkCluster) cluster).isolate(leader, true);
        }
        if (rabbitMq) { // it keeps the connections of the nodes that stay
            Thread.sleep(RABBITMQ_FAILOVER_TIME);
            long since = System.nanoTime();
            awaitConfirms(clients, client -> client.hasConfirmAfter(since));
        } else {
            awaitConfirms(clients, FailoverClient::hasConnected);
        }
        LocalTime end = LocalTime.now(ZoneId.systemDefault());
        // The first confirm may precede a pause of the new leader, such as for starting its queues.
        Thread.sleep(SETTLE_TIME.dividedBy(2));
        for (int node = 0; logs && node < logged.length; node++) {
            byte[] log = Files.readAllBytes(cluster.log(node));
            System.out.printf("%s from %s to %s, node %d:%n%s", row, start, end, node,
                    new String(log, (int) logged[node], log.length - (int) logged[node], StandardCharsets.UTF_8));
        }
        return TimeUnit.NANOSECONDS
                .toMillis(clients.stream().mapToLong(FailoverClient::longestGapNanos).max().orElseThrow());
    }

    private static void awaitConfirms(List<FailoverClient> clients, Predicate<FailoverClient> isConfirmed)
            throws Exception {
        for (long start = System.nanoTime(); !clients.stream().allMatch(isConfirmed);
                Thread.sleep(20)) {
            if (System.nanoTime() - start > TIMEOUT.toNanos()) {
                throw new BenchmarkTargetException("a client received no confirm in " + TIMEOUT.toSeconds() + " s");
            }
        }
    }

    /**
     * Adds queues and a backlog, and checks that no confirmed message is missing. It writes the frames directly, because
     * the client's system call per message would dominate the run.
     */
    private void fill(int port, int queueCount, int backlog) throws Exception {
        var socket = new AtomicReference<Socket>();
        var factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        factory.setSocketConfigurator(socket::set);
        try (Connection connection = factory.newConnection()) {
            Channel channel = connection.createChannel(1);
            channel.queueDeclare(FailoverClient.QUEUE, true, false, false, null);
            declareQueues(connection, queueCount);
            // Each write holds whole frames, so the client's heartbeats can go between them.
            var out = new BufferedOutputStream(socket.get().getOutputStream(), 1 << 16);
            for (int i = 0; i < queueCount; i++) {
                publish(out, "queue-" + i, MESSAGES_PER_QUEUE);
            }
            publish(out, FailoverClient.QUEUE, backlog);
            out.flush();
            channel.confirmSelect();
            channel.basicPublish("", FailoverClient.QUEUE, MessageProperties.MINIMAL_PERSISTENT_BASIC, new byte[size]);
            channel.waitForConfirmsOrDie(TIMEOUT.toMillis());
            confirmed += backlog + 1;
            long depth = channel.messageCount(FailoverClient.QUEUE);
            if (depth < confirmed) {
                throw new BenchmarkTargetException("the queue has " + depth + " of " + confirmed + " messages");
            }
        }
    }

    /** A channel waits for the commit of each declaration, so many channels share the work. */
    private static void declareQueues(Connection connection, int count) throws IOException {
        List<Channel> channels = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            if (i < DECLARING_CHANNELS) {
                channels.add(connection.createChannel());
            }
            channels.get(i % DECLARING_CHANNELS).queueDeclareNoWait("queue-" + i, true, false, false, null);
        }
        for (Channel channel : channels) {
            channel.queueDeclarePassive(FailoverClient.QUEUE); // its response follows the declarations
        }
    }

    private void publish(OutputStream out, String queue, int count) throws IOException {
        var frames = new ByteArrayOutputStream();
        FailoverClient.writePublish(new DataOutputStream(frames), queue, size);
        for (int i = 0; i < count; i++) {
            frames.writeTo(out);
        }
    }
}
