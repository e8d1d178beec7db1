package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConfirmCallback;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.testkit.FreePorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * {@code test/run shards}: measures the CPU time per persistent message, summed over broker processes. The cases take
 * turns on one single broker and four shards, so that a change in the machine's speed affects all of them.
 */
@Command(name = "shards", sortOptions = false,
        description = "Measure the CPU time of relayed clients and of a federated queue. Use an idle machine.",
        footer = {"", "Exit code: 0 on success, 1 if a run fails or misses a target, 2 on usage errors."})
public final class ShardBenchmark implements Callable<Integer> {

    private static final String QUEUE = "work";
    private static final int SHARDS = 4;
    private static final int IN_FLIGHT = 500;
    private static final int BATCH = 50;
    private static final String SHARD_CONFIG = """
            virtual-hosts: %s
            declarations: %s
            federations: %s
            shards:
              name: s%d
              secret: the secret of the benchmark
              members: %s
              placements: %s
            """;

    /**
     * @param virtualHosts the virtual host of each producer, and of the consumer with the same index
     * @param producers one entry for each producer, which connects there; likewise {@code consumers}
     * @param measured the processes whose CPU time counts
     * @param limit the highest allowed cost, relative to the first case of the comparison
     */
    private record Case(String name, List<String> virtualHosts, List<BridgedSluiceMq> producers,
            List<BridgedSluiceMq> consumers, List<BridgedSluiceMq> measured, double limit) {}

    private record Sample(double rate, double microsPerMessage) {}

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(names = "--rounds", paramLabel = "N", defaultValue = "7",
            description = "Samples of each case (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--seconds", paramLabel = "N", defaultValue = "2",
            description = "Duration of each sample (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(names = "--warm-up", paramLabel = "N", defaultValue = "6",
            description = "Rounds at full speed before the samples; a paced load adds twice as many"
                    + " (default: ${DEFAULT-VALUE}).")
    private int warmUp;

    @Option(names = "--rate", paramLabel = "N", defaultValue = "5000",
            description = "Messages per second for each shard (default: ${DEFAULT-VALUE}).")
    private int rate;

    @Option(names = "--federated-only", description = "Omit the cases of relayed clients.")
    private boolean federatedOnly;

    private final SluiceMqTarget target =
            new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
    private final BridgeResults results = new BridgeResults(System.out);
    private final List<ProcessSandbox> sandboxes = new ArrayList<>();
    private final List<BridgedSluiceMq> brokers = new ArrayList<>();

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ShardBenchmark())
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (rate < BATCH || seconds < 1 || rounds < 1 || warmUp < 0) {
            throw new CommandLine.ParameterException(
                    new CommandLine(this), "--rate must be at least " + BATCH + ", and the other numbers positive");
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            target.prepare(sandbox);
            run();
        } catch (BenchmarkTargetException e) {
            results.require(false, "the run failed: " + e.getMessage());
        } finally {
            brokers.forEach(BridgedSluiceMq::close);
            sandboxes.forEach(ProcessSandbox::close);
        }
        return results.finish();
    }

    private void run() throws Exception {
        List<BridgedSluiceMq> shards = startShards();
        List<BridgedSluiceMq> single = List.of(start(FreePorts.next(), "").call());
        brokers.addAll(single);
        single.getFirst().declare(List.of(QUEUE));
        List<BridgedSluiceMq> one = shards.subList(0, 1);
        List<String> root = List.of("/");
        if (!federatedOnly) {
            compare(0, List.of(
                    new Case("Single broker", root, single, single, single, 1),
                    new Case("Both clients on the holder", root, one, one, shards, 1.1),
                    new Case("Both clients relayed", root, shards.subList(1, 2), shards.subList(2, 3), shards, 1.5)));
        }
        // Each shard gets the same load, as when shards are added for more traffic. At full speed, the shards would
        // compete for the processors, which changes the size of their batches.
        compare(rate, IntStream.rangeClosed(1, SHARDS).mapToObj(count -> {
            List<BridgedSluiceMq> used = shards.subList(0, count);
            return new Case("Federated over " + count, federated(count), used, used, used, Double.POSITIVE_INFINITY);
        }).toList());
    }

    /** Returns the virtual hosts of the queue that is federated over the first {@code count} shards. */
    private static List<String> federated(int count) {
        return IntStream.range(0, count).mapToObj(shard -> "f" + count + "-" + shard).toList();
    }

    private static String shardConfig(int self, List<String> members) {
        List<String> hosts = new ArrayList<>(List.of("/"));
        List<String> placements = new ArrayList<>(List.of("{virtual-host: /, shard: s0}"));
        List<String> federations = new ArrayList<>();
        for (int count = 1; count <= SHARDS; count++) {
            List<String> group = federated(count);
            for (int shard = 0; shard < count; shard++) {
                String host = group.get(shard);
                hosts.add(host);
                placements.add("{virtual-host: %s, shard: s%d}".formatted(host, shard));
                group.subList(0, shard).forEach(other -> federations.add(
                        "{name: %1$s-%2$s, virtual-host: %1$s, remote-virtual-host: %2$s, queues: [work], duplex: true}"
                                .formatted(host, other)));
            }
        }
        List<String> declarations =
                hosts.stream().map("{virtual-host: %s, queues: [{name: work}]}"::formatted).toList();
        return SHARD_CONFIG.formatted(hosts, declarations, federations, self, members, placements);
    }

    /** @param perSecond the rate of each producer; 0 for no limit */
    private void compare(int perSecond, List<Case> cases) throws Exception {
        Map<Case, List<Sample>> samples = new LinkedHashMap<>();
        for (int i = 0; i < warmUp * cases.size(); i++) {
            // The last federated case runs on all shards, whose compilers need the time.
            measure(perSecond == 0 ? cases.get(i % cases.size()) : cases.getLast(), 0);
        }
        // A paced load has smaller batches, so other code becomes hot and is compiled.
        for (int i = 0; perSecond > 0 && i < 2 * warmUp * cases.size(); i++) {
            measure(cases.getLast(), perSecond);
        }
        for (int round = 0; round < rounds; round++) {
            for (Case each : cases) {
                samples.computeIfAbsent(each, _ -> new ArrayList<>()).add(measure(each, perSecond));
            }
        }
        results.table("Case", "Messages per second", "CPU per message, us", "Relative", "Limit", "Samples, us");
        double first = median(samples.get(cases.getFirst()), Sample::microsPerMessage);
        samples.forEach((each, taken) -> {
            double cost = median(taken, Sample::microsPerMessage);
            results.row(each.name(), Math.round(median(taken, Sample::rate)), cost, cost / first,
                    Double.isFinite(each.limit()) ? each.limit() : "none",
                    taken.stream().map(sample -> Math.round(10 * sample.microsPerMessage()) / 10.0).toList());
            if (Double.isFinite(each.limit())) {
                results.require(cost / first <= each.limit(),
                        each.name() + ": at most " + each.limit() + " times the CPU time");
            }
        });
    }

    private static double median(List<Sample> samples, Function<Sample, Double> value) {
        return BridgeResults.median(samples.stream().map(value).toList());
    }

    private Sample measure(Case each, int perSecond) throws Exception {
        LongAdder received = new LongAdder();
        List<Channel> consumers = open(each.consumers(), each.virtualHosts());
        List<Channel> producers = open(each.producers(), each.virtualHosts());
        for (Channel consumer : consumers) {
            consume(consumer, received);
        }
        long cpu = -cpuNanos(each.measured());
        long start = System.nanoTime();
        List<Future<Long>> sending = producers.stream()
                .map(producer -> BridgeResults.inBackground(() -> publish(producer, perSecond)))
                .toList();
        LongAdder sent = new LongAdder();
        for (Future<Long> count : sending) {
            sent.add(count.get());
        }
        BridgeResults.await("each message is consumed once", () -> received.sum() == sent.sum());
        cpu += cpuNanos(each.measured());
        Sample sample = new Sample(sent.sum() / BridgeResults.secondsSince(start), cpu / 1e3 / sent.sum());
        for (Channel consumer : consumers) {
            consumer.basicAck(0, true);
            consumer.getConnection().close();
        }
        for (Channel producer : producers) {
            producer.getConnection().close();
        }
        return sample;
    }

    private static List<Channel> open(List<BridgedSluiceMq> entries, List<String> virtualHosts) throws Exception {
        List<Channel> channels = new ArrayList<>();
        for (BridgedSluiceMq entry : entries) {
            channels.add(entry.connect(virtualHosts.get(channels.size())).createChannel());
        }
        return channels;
    }

    /** Returns the number of messages, all of which are confirmed. */
    private long publish(Channel channel, int perSecond) throws Exception {
        Semaphore window = new Semaphore(IN_FLIGHT);
        AtomicLong confirmed = new AtomicLong();
        channel.confirmSelect();
        ConfirmCallback release =
                (tag, _) -> window.release((int) Math.max(0, tag - confirmed.getAndAccumulate(tag, Math::max)));
        channel.addConfirmListener(release, release);
        byte[] body = new byte[1024];
        long start = System.nanoTime();
        long count = 0;
        while (BridgeResults.secondsSince(start) < seconds) {
            if (!window.tryAcquire(BATCH, BridgeResults.TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new BenchmarkTargetException("timed out waiting for confirms");
            }
            for (int i = 0; i < BATCH; i++, count++) {
                channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC, body);
            }
            LockSupport.parkNanos(perSecond == 0 ? 0 : start + count * 1_000_000_000L / perSecond - System.nanoTime());
        }
        channel.waitForConfirmsOrDie(BridgeResults.TIMEOUT.toMillis());
        return count;
    }

    private static void consume(Channel channel, LongAdder received) throws Exception {
        channel.basicQos(IN_FLIGHT);
        channel.basicConsume(QUEUE, false, (_, delivery) -> {
            long tag = delivery.getEnvelope().getDeliveryTag();
            if (tag % BATCH == 0) {
                channel.basicAck(tag, true);
            }
            received.increment();
        }, _ -> {});
    }

    private static long cpuNanos(List<BridgedSluiceMq> processes) {
        return processes.stream().mapToLong(BridgedSluiceMq::cpuNanos).sum();
    }

    /** Starts the shards together, because none accepts a client before it has reached the others. */
    private List<BridgedSluiceMq> startShards() throws Exception {
        int[] ports = IntStream.generate(FreePorts::next).limit(SHARDS).toArray();
        List<String> members = IntStream.range(0, SHARDS)
                .mapToObj(i -> "{name: s" + i + ", urls: ['amqp://127.0.0.1:" + ports[i] + "']}")
                .toList();
        List<Future<BridgedSluiceMq>> starting = new ArrayList<>();
        for (int i = 0; i < SHARDS; i++) {
            starting.add(BridgeResults.inBackground(start(ports[i], shardConfig(i, members))));
        }
        for (Future<BridgedSluiceMq> shard : starting) {
            brokers.add(shard.get());
        }
        return List.copyOf(brokers);
    }

    private Callable<BridgedSluiceMq> start(int port, String config) throws Exception {
        ProcessSandbox sandbox = new ProcessSandbox();
        sandboxes.add(sandbox);
        Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
        return () -> new BridgedSluiceMq(target, sandbox, port, "-Xmx512m", config);
    }
}
