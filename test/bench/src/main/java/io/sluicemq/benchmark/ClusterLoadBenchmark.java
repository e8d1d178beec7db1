package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.cli.UsageErrorHandler;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.HdrHistogram.Histogram;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code test/run cluster-load}: measures a reconnect storm, and confirms beside a paging queue, in a cluster. */
@Command(
        name = "cluster-load",
        sortOptions = false,
        showDefaultValues = true,
        description = "Measure a cluster with TLS and many connections, or with a queue that pages. Use an idle machine.",
        footer = {"",
            "Exit code: 1 if the connections need more than 1.5 s, or confirms take more than twice as long; 2 on usage errors."})
public final class ClusterLoadBenchmark implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration PROBE_TIME = Duration.ofSeconds(5);
    private static final long PAGED_BYTES_PER_SECOND = 20_000_000;

    enum Scenario {
        CONNECTIONS, PAGING
    }

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Mixin
    private SampleFileOption samples;

    @Parameters(paramLabel = "SCENARIO",
            description = "connections, or paging, which needs SLUICEMQ_JAVA_OPTS=-Xmx256m.")
    private Scenario scenario = Scenario.CONNECTIONS;

    @Option(names = "--connections", paramLabel = "N", description = "Connections, spread over the three nodes.")
    private int connections = 1_000;

    @Option(names = "--size", paramLabel = "BYTES", description = "Body size of the paged messages.")
    private int size = 10_000;

    @Option(names = "--repeats", paramLabel = "N", description = "Measurements, of which the median counts.")
    private int repeats = 5;

    @Option(names = "--no-tls", description = "Connect the nodes without TLS.")
    private boolean noTls;

    private final ExecutorService threads = Executors.newCachedThreadPool(Thread.ofPlatform().daemon().factory());

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ClusterLoadBenchmark())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (connections < 1 || size < 1 || repeats < 1) {
            throw new CommandLine.ParameterException(new CommandLine(this), "an option is out of range");
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        var target = new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
        try (var sandbox = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
            target.prepareCluster(sandbox);
            var cluster = noTls
                    ? new BenchmarkCluster(sandbox, target.launcher(), Duration.ZERO)
                    : BenchmarkCluster.withTls(sandbox, target.launcher(), false);
            return samples.exitCode(scenario == Scenario.CONNECTIONS ? reconnect(cluster) : page(cluster));
        }
    }

    /** Measures from the first closed connection until the last client has a channel again. */
    private boolean reconnect(BenchmarkCluster cluster) throws Exception {
        cluster.awaitLeader();
        long[] millis = new long[repeats];
        try (var clients = new ReconnectingClients(TIMEOUT)) {
            for (int i = 0; i < connections; i++) {
                clients.add(cluster.port(i % BenchmarkCluster.NODES));
            }
            for (int round = 0; round < repeats; round++) {
                int leader = cluster.awaitLeader();
                MachineInfo.awaitIdleProcesses();
                Future<ReconnectingClients.Outage> outage = threads.submit(clients::awaitReconnects);
                cluster.transfer(leader);
                millis[round] = outage.get().duration().toMillis();
                System.out.printf("%,d connections back after %,d ms, with %,d failed attempts%n", connections,
                        millis[round], outage.get().failedAttempts());
                samples.add(BenchmarkSample.ofOutage(
                        "Transfer with " + ComparisonReport.number(connections) + " connections"
                                + (noTls ? ", without TLS" : ""),
                        SluiceMqClusterTarget.NAME, FailoverBenchmark.OWN_SETTINGS, millis[round]));
            }
        }
        System.out.printf("Median: %,d ms (target 1,500)%n", median(millis));
        return median(millis) <= 1_500;
    }

    private static Connection connect(int port) throws Exception {
        var factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }

    /** Compares the time of one persistent publish and its confirm without and with the forgotten queue's producer. */
    private boolean page(BenchmarkCluster cluster) throws Exception {
        int port = cluster.port(cluster.awaitLeader());
        Channel probe = connect(port).createChannel();
        probe.queueDeclare("probe", true, false, false, null);
        probe.confirmSelect();
        for (int i = 0; i < 4; i++) {
            probe(probe); // warms up the nodes
        }
        long[] medians = new long[repeats];
        long[] means = new long[repeats];
        for (int round = 0; round < repeats; round++) {
            Histogram alone = probe(probe);
            Channel producer = connect(port).createChannel();
            producer.queueDeclare("forgotten", true, false, false, null);
            AtomicLong sentBytes = new AtomicLong();
            Future<?> load = threads.submit(() -> produce(producer, sentBytes));
            probe(probe);
            long before = sentBytes.get();
            Histogram beside = probe(probe);
            double rate = (sentBytes.get() - before) / 1e6 / PROBE_TIME.toSeconds();
            load.cancel(true);
            producer.getConnection().abort(1_000);
            probe.queueDelete("forgotten");
            medians[round] = 100 * beside.getValueAtPercentile(50) / alone.getValueAtPercentile(50);
            means[round] = Math.round(100 * beside.getMean() / alone.getMean());
            System.out.printf("Alone: %s. Beside %.1f MB/s: %s%n", describe(alone), rate, describe(beside));
        }
        System.out.printf("The median confirm takes %.2f times as long, and the mean %.2f times (target 2)%n",
                median(medians) / 100.0, median(means) / 100.0);
        return median(medians) <= 200 && median(means) <= 200;
    }

    private Void produce(Channel channel, AtomicLong sentBytes) throws IOException {
        byte[] body = new byte[size];
        long start = System.nanoTime();
        while (!Thread.currentThread().isInterrupted()) {
            channel.basicPublish("", "forgotten", null, body);
            long dueNanos = start + (long) (sentBytes.addAndGet(size) * 1e9 / PAGED_BYTES_PER_SECOND);
            LockSupport.parkNanos(dueNanos - System.nanoTime());
        }
        return null;
    }

    /** Returns the times of the confirms in microseconds. */
    private static Histogram probe(Channel channel) throws Exception {
        Histogram micros = new Histogram(3);
        for (long start = System.nanoTime(); System.nanoTime() - start < PROBE_TIME.toNanos();) {
            long sent = System.nanoTime();
            channel.basicPublish("", "probe", MessageProperties.MINIMAL_PERSISTENT_BASIC, new byte[100]);
            channel.waitForConfirmsOrDie(TIMEOUT.toMillis());
            micros.recordValue(TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - sent));
        }
        return micros;
    }

    private static String describe(Histogram micros) {
        return "median %.1f ms, mean %.1f ms, p99 %.1f ms".formatted(micros.getValueAtPercentile(50) / 1e3,
                micros.getMean() / 1e3, micros.getValueAtPercentile(99) / 1e3);
    }

    private static long median(long[] values) {
        return LongStream.of(values).sorted().toArray()[values.length / 2];
    }
}
