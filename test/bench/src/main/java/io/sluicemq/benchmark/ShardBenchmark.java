package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConfirmCallback;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.cli.UsageErrorHandler;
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
        description = "Measure the CPU time of relayed clients and of partitions. Use an idle machine.",
        footer = {"", "Exit code: 0 on success, 1 if a run fails or misses a target, 2 on usage errors."})
public final class ShardBenchmark implements Callable<Integer> {

    private static final String QUEUE = "work";
    private static final int SHARDS = 4;
    private static final int IN_FLIGHT = 500;
    private static final int BATCH = 50;
    private static final String SHARD_CONFIG = """
            virtual-hosts: [/, p1, p2, p4]
            declarations:
              - {virtual-host: /, queues: [{name: work}]}
              - {virtual-host: p1, queues: [{name: work}]}
              - {virtual-host: p2, queues: [{name: work}]}
              - {virtual-host: p4, queues: [{name: work}]}
            shards:
              name: s%d
              secret: the secret of the benchmark
              members: %s
              placements:
                - {virtual-host: /, shards: [s0]}
                - {virtual-host: p1, shards: [s0], partitioned: true}
                - {virtual-host: p2, shards: [s0, s1], partitioned: true}
                - {virtual-host: p4, partitioned: true}
            """;

    /**
     * @param producers one entry for each producer, which connects there; likewise {@code consumers}
     * @param measured the processes whose CPU time counts
     * @param limit the highest allowed cost, relative to the first case of the comparison
     */
    private record Case(String name, String virtualHost, List<BridgedSluiceMq> producers,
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
            description = "Messages per second for each partition (default: ${DEFAULT-VALUE}).")
    private int rate;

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
        List<BridgedSluiceMq> single = List.of(start(ProcessSandbox.freePort(), "").call());
        brokers.addAll(single);
        single.getFirst().declare(List.of(QUEUE));
        List<BridgedSluiceMq> one = shards.subList(0, 1);
        List<BridgedSluiceMq> two = shards.subList(0, 2);
        compare(0, List.of(
                new Case("Single broker", "/", single, single, single, 1),
                new Case("Both clients on the holder", "/", one, one, shards, 1.1),
                new Case("Both clients relayed", "/", shards.subList(1, 2), shards.subList(2, 3), shards, 1.5)));
        // Each partition gets the same load, as when shards are added for more traffic. At full speed, the shards would
        // compete for the processors, which changes the size of their batches.
        compare(rate, List.of(
                new Case("1 partition", "p1", one, one, one, 1),
                new Case("2 partitions", "p2", two, two, two, 1.2),
                new Case("4 partitions", "p4", shards, shards, shards, 1.2)));
    }

    /** @param perSecond the rate of each producer; 0 for no limit */
    private void compare(int perSecond, List<Case> cases) throws Exception {
        Map<Case, List<Sample>> samples = new LinkedHashMap<>();
        for (int i = 0; i < warmUp * cases.size(); i++) {
            // The last case of partitions runs on all shards, whose compilers need the time.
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
            results.row(each.name(), Math.round(median(taken, Sample::rate)), cost, cost / first, each.limit(),
                    taken.stream().map(sample -> Math.round(10 * sample.microsPerMessage()) / 10.0).toList());
            results.require(cost / first <= each.limit(),
                    each.name() + ": at most " + each.limit() + " times the CPU time");
        });
    }

    private static double median(List<Sample> samples, Function<Sample, Double> value) {
        return BridgeResults.median(samples.stream().map(value).toList());
    }

    private Sample measure(Case each, int perSecond) throws Exception {
        LongAdder received = new LongAdder();
        List<Channel> consumers = open(each.consumers(), each.virtualHost());
        List<Channel> producers = open(each.producers(), each.virtualHost());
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

    private static List<Channel> open(List<BridgedSluiceMq> entries, String virtualHost) throws Exception {
        List<Channel> channels = new ArrayList<>();
        for (BridgedSluiceMq entry : entries) {
            channels.add(entry.connect(virtualHost).createChannel());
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
        int[] ports = IntStream.generate(ProcessSandbox::freePort).distinct().limit(SHARDS).toArray();
        List<String> members = IntStream.range(0, SHARDS)
                .mapToObj(i -> "{name: s" + i + ", urls: ['amqp://127.0.0.1:" + ports[i] + "']}")
                .toList();
        List<Future<BridgedSluiceMq>> starting = new ArrayList<>();
        for (int i = 0; i < SHARDS; i++) {
            starting.add(BridgeResults.inBackground(start(ports[i], SHARD_CONFIG.formatted(i, members))));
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
