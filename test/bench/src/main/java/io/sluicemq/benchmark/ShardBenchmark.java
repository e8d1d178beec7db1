package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.cli.UsageErrorHandler;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code test/run shards}: measures what shards cost and what they hold, with broker processes on one machine. */
@Command(name = "shards", sortOptions = false,
        description = "Measure the crossing messages, CPU time, drain rate and capacity of shards. Use an idle machine.",
        footer = {"", "Exit code: 0 on success, 1 if a run fails or misses a target, 2 on usage errors."})
public final class ShardBenchmark implements Callable<Integer> {

    private static final String QUEUE = "work";
    private static final String HEAP = "-Xmx512m";
    private static final int PREFETCH = 1_000;
    private static final int BATCH = 100;
    private static final int BACKLOG = 50_000;
    private static final int DISK_LIMIT_MEBIBYTES = 128;

    private enum Scenario {
        SPREAD,
        DRAIN,
        CAPACITY
    }

    private interface Measurement<T> {
        T run(List<BridgedSluiceMq> brokers) throws Exception;
    }

    /** @param crossed the share of the messages that a consumer received from another shard */
    private record Cost(double rate, double crossed, double microsPerMessage, double idleMillisPerSecond) {}

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Parameters(paramLabel = "SCENARIO", description = "spread, drain or capacity (default: all).")
    private List<Scenario> scenarios = new ArrayList<>(List.of(Scenario.values()));

    @Option(names = "--shards", split = ",", paramLabel = "N", defaultValue = "1,2,4,8",
            description = "Numbers of shards to compare with the first (default: ${DEFAULT-VALUE}).")
    private List<Integer> sizes;

    @Option(names = "--rate", paramLabel = "N", defaultValue = "1000",
            description = "Messages per second for each shard (default: ${DEFAULT-VALUE}).")
    private int rate;

    @Option(names = "--total", description = "Divide the rate among the shards instead.")
    private boolean constantTotal;

    @Option(names = "--warm-up", paramLabel = "N", defaultValue = "250000",
            description = "Messages for each shard before the measurement (default: ${DEFAULT-VALUE}).")
    private int warmUp;

    @Option(names = "--seconds", paramLabel = "N", defaultValue = "15",
            description = "Duration of each measurement (default: ${DEFAULT-VALUE}).")
    private int seconds;

    private final Path checkout = Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath();
    private final SluiceMqTarget target = new SluiceMqTarget(checkout);
    private final BridgeResults results = new BridgeResults(System.out);

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ShardBenchmark())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (rate < BATCH || seconds < 1 || warmUp < 0 || sizes.stream().anyMatch(size -> size < 1)) {
            throw new CommandLine.ParameterException(
                    new CommandLine(this), "--rate must be at least " + BATCH + ", and the other numbers positive");
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            target.prepare(sandbox);
        }
        for (Scenario scenario : scenarios) {
            try {
                switch (scenario) {
                    case SPREAD -> spread();
                    case DRAIN -> drain();
                    case CAPACITY -> capacity();
                }
            } catch (BenchmarkTargetException e) {
                results.require(false, scenario + " failed: " + e.getMessage());
            }
        }
        return results.finish();
    }

    /**
     * Every shard gets the same load, as when shards are added for more traffic. With a constant total instead, each
     * writes smaller batches to its journal and sockets, which costs the same without shards.
     */
    private void spread() throws Exception {
        results.table("Shards", "Messages per second", "Crossed, %", "Broker CPU per message, us", "Relative",
                "Idle CPU per shard, ms per second");
        Cost first = null;
        for (int size : sizes) {
            Cost cost = withShards(size, "", this::measureCost);
            first = first == null ? cost : first;
            double relative = cost.microsPerMessage() / first.microsPerMessage();
            results.row(size, Math.round(cost.rate()), 100 * cost.crossed(), cost.microsPerMessage(), relative,
                    cost.idleMillisPerSecond());
            results.require(cost.crossed() < 0.05, "fewer than 5 % of the messages cross among " + size + " shards");
            results.require(relative <= 1.2, "CPU per message rises by at most 20 % with " + size + " shards");
        }
    }

    private Cost measureCost(List<BridgedSluiceMq> shards) throws Exception {
        LongAdder received = new LongAdder();
        List<Channel> producers = new ArrayList<>();
        for (BridgedSluiceMq shard : shards) {
            consume(shard, _ -> received.increment());
            producers.add(producer(shard));
        }
        for (Channel producer : producers) { // one at a time, so that each JVM's compiler has a processor
            publish(producer, warmUp, 0);
        }
        long sent = (long) warmUp * shards.size() + offer(producers, Math.ceilDiv(seconds, 2));
        BridgeResults.await("the warm-up is consumed", () -> received.sum() == sent);

        long crossed = -crossed(shards);
        long cpu = -cpuNanos(shards);
        long start = System.nanoTime();
        long messages = offer(producers, seconds);
        BridgeResults.await("all messages are consumed", () -> received.sum() == sent + messages);
        cpu += cpuNanos(shards);
        double elapsed = BridgeResults.secondsSince(start);

        int idleSeconds = Math.ceilDiv(seconds, 3);
        long idle = -cpuNanos(shards);
        Thread.sleep(idleSeconds * 1_000L);
        idle += cpuNanos(shards);
        crossed += crossed(shards);
        return new Cost(messages / elapsed, (double) crossed / messages, cpu / 1e3 / messages,
                idle / 1e6 / idleSeconds / shards.size());
    }

    /** Sends at the configured rate on every channel, and returns the number of messages. */
    private long offer(List<Channel> producers, int duration) throws Exception {
        int own = constantTotal ? Math.ceilDiv(rate, producers.size()) : rate;
        List<Future<Integer>> sending = producers.stream()
                .map(producer -> BridgeResults.inBackground(() -> publish(producer, own * duration, own)))
                .toList();
        long total = 0;
        for (Future<Integer> each : sending) {
            total += each.get();
        }
        return total;
    }

    /** Waits for the confirms of each batch. A rate of 0 is unlimited. */
    private static int publish(Channel channel, int count, int perSecond) throws Exception {
        long start = System.nanoTime();
        int batch = perSecond == 0 ? 10 * BATCH : BATCH / 10;
        for (int i = 1; i <= count; i++) {
            channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC, BridgeJmsClient.body(i));
            if (i % batch == 0 || i == count) {
                channel.waitForConfirmsOrDie(BridgeResults.TIMEOUT.toMillis());
                LockSupport.parkNanos(perSecond == 0 ? 0 : start + i * 1_000_000_000L / perSecond - System.nanoTime());
            }
        }
        return count;
    }

    private static long cpuNanos(List<BridgedSluiceMq> shards) {
        return shards.stream().mapToLong(BridgedSluiceMq::cpuNanos).sum();
    }

    private static long crossed(List<BridgedSluiceMq> shards) throws Exception {
        return shards.getFirst().get("/api/shards").valueStream()
                .mapToLong(shard -> shard.required("received").asLong())
                .sum();
    }

    /** The consumer is attached throughout, and the producers' side is paused while it is filled. */
    private void drain() throws Exception {
        results.table("All consumers on another broker", "Messages per second", "Samples, starting with the warm-up");
        int[] ports = freePorts(2);
        String bridge = "bridges: ["
                + BridgedSluiceMq.entry("link", ports[0], "queues: [" + QUEUE + "], forward: always") + "]";
        double bridged = withBrokers(ports, i -> i == 0 ? "" : bridge, brokers -> drainRate("Bridge", brokers));
        double sharded = withShards(2, "", shards -> drainRate("Two shards", shards));
        results.require(sharded >= 0.9 * bridged, "a shard's backlog drains at 90 % of the rate of a bridge");
    }

    private double drainRate(String label, List<BridgedSluiceMq> brokers) throws Exception {
        BridgedSluiceMq source = brokers.getLast();
        List<Double> rates = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            source.setPaused(QUEUE, true);
            source.fill(QUEUE, BACKLOG);
            AtomicInteger received = new AtomicInteger();
            long start = System.nanoTime();
            source.setPaused(QUEUE, false);
            try (Connection _ = consume(brokers.getFirst(), _ -> received.incrementAndGet())) {
                BridgeResults.await("the backlog is consumed", () -> received.get() == BACKLOG);
                rates.add(BACKLOG / BridgeResults.secondsSince(start));
                BridgeResults.await("it is acknowledged", () -> brokers.getFirst().messages(QUEUE) == 0);
            }
        }
        double median = BridgeResults.median(rates.subList(2, rates.size()));
        results.row(label, Math.round(median), rates.stream().map(Math::round).toList());
        return median;
    }

    private void capacity() throws Exception {
        results.table("Shards", "Disk limit of each, MiB", "Bodies held, MiB", "Times the limit", "Consumed once");
        int bodyBytes = 16 << 10;
        int each = Math.ceilDiv((int) (2.5 * (DISK_LIMIT_MEBIBYTES << 20) / bodyBytes), 3);
        withShards(3, "storage: {max-size: " + DISK_LIMIT_MEBIBYTES + "MiB, segment-size: 4MiB}", shards -> {
            int number = 0;
            for (BridgedSluiceMq shard : shards) {
                Channel channel = producer(shard);
                for (int i = 0; i < each; i++) {
                    byte[] body = ByteBuffer.allocate(bodyBytes).putInt(number++).array();
                    channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC, body);
                    if (i % BATCH == 0 || i == each - 1) {
                        channel.waitForConfirmsOrDie(BridgeResults.TIMEOUT.toMillis());
                    }
                }
            }
            int total = number;
            BitSet numbers = new BitSet();
            AtomicInteger received = new AtomicInteger();
            consume(shards.getFirst(), body -> {
                numbers.set(ByteBuffer.wrap(body).getInt());
                received.incrementAndGet();
            });
            BridgeResults.await("one consumer has all messages", () -> received.get() >= total);
            double mebibytes = (double) total * bodyBytes / (1 << 20);
            results.row(3, DISK_LIMIT_MEBIBYTES, mebibytes, mebibytes / DISK_LIMIT_MEBIBYTES, numbers.cardinality());
            results.require(numbers.cardinality() == total, "each message is consumed once");
            return null;
        });
    }

    /** The connection ends with its broker. */
    private static Channel producer(BridgedSluiceMq broker) throws Exception {
        Channel channel = broker.connect().createChannel();
        channel.confirmSelect();
        return channel;
    }

    private static Connection consume(BridgedSluiceMq broker, Consumer<byte[]> bodies) throws Exception {
        Connection connection = broker.connect();
        Channel channel = connection.createChannel();
        channel.basicQos(PREFETCH);
        channel.basicConsume(QUEUE, false, (_, delivery) -> {
            long tag = delivery.getEnvelope().getDeliveryTag();
            if (tag % (BATCH / 10) == 0) {
                channel.basicAck(tag, true);
            }
            bodies.accept(delivery.getBody());
        }, _ -> {});
        return connection;
    }

    private <T> T withShards(int size, String settings, Measurement<T> measurement) throws Exception {
        int[] ports = freePorts(size);
        List<String> members = IntStream.range(0, size)
                .mapToObj(i -> "{name: s" + i + ", urls: ['amqp://127.0.0.1:" + ports[i] + "']}")
                .toList();
        IntFunction<String> config = i -> "shards: {name: s%d, secret: the secret of the benchmark, members: %s}%n%s"
                .formatted(i, members, settings);
        return withBrokers(ports, config, measurement);
    }

    private static int[] freePorts(int count) {
        return IntStream.generate(ProcessSandbox::freePort).distinct().limit(count).toArray();
    }

    private <T> T withBrokers(int[] ports, IntFunction<String> config, Measurement<T> measurement) throws Exception {
        List<ProcessSandbox> sandboxes = new ArrayList<>();
        List<BridgedSluiceMq> brokers = new ArrayList<>();
        try {
            for (int i = 0; i < ports.length; i++) {
                sandboxes.add(new ProcessSandbox());
                Runtime.getRuntime().addShutdownHook(new Thread(sandboxes.getLast()::close));
                brokers.add(new BridgedSluiceMq(target, sandboxes.getLast(), ports[i], HEAP, config.apply(i)));
            }
            if (config.apply(0).startsWith("shards:")) {
                BridgeResults.await("the shards are connected", () -> brokers.getFirst().get("/api/shards")
                        .valueStream()
                        .allMatch(shard -> shard.required("reason").asString().isEmpty()));
            }
            for (BridgedSluiceMq broker : brokers) {
                broker.declare(List.of(QUEUE));
            }
            return measurement.run(brokers);
        } finally {
            brokers.forEach(BridgedSluiceMq::close);
            sandboxes.forEach(ProcessSandbox::close);
        }
    }
}
