package io.sluicemq.benchmark;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.testkit.FreePorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/**
 * {@code test/run history}: queues with and without a history take turns on one broker, with one producer and one
 * consumer. The benchmark then searches the history that the rounds have filled, before and after a restart.
 */
@Command(name = "history", description = "Measure the cost of a message history and the time of a trace.",
        footer = {"", "Exit code: 0 on success, 1 if a run fails or misses a target, 2 on usage errors."})
public final class HistoryBenchmark implements Callable<Integer> {
    private static final int IN_FLIGHT = 2000;
    private static final int ACK_BATCH = 100;
    private static final int WARM_UP_ROUNDS = 3;
    private static final double MIN_RATIO = 0.75;
    private static final double MAX_SEARCH_SECONDS = 2;
    private static final String NO_HISTORY = "virtual-hosts: [/, persistent, transient]\n";
    private static final String HISTORY = NO_HISTORY + "address-settings: [{match: traced, history-max-size: 8GiB}]";

    /** One of the two queues that take turns. */
    private record Side(String label, BridgedSluiceMq broker, String queue) {}

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(names = "--rounds", paramLabel = "N", defaultValue = "7",
            description = "Samples of each case, after three to warm up (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--messages", paramLabel = "N", defaultValue = "100000",
            description = "Messages per sample (default: ${DEFAULT-VALUE}).")
    private int messages;

    @Option(names = "--size", paramLabel = "BYTES", defaultValue = "256",
            description = "Body size (default: ${DEFAULT-VALUE}).")
    private int size;

    @Option(names = "--baseline", paramLabel = "DIRECTORY",
            description = "Instead, compare a broker without any history with this checkout or installation.")
    private @Nullable Path baseline;

    private final BridgeResults results = new BridgeResults(System.out);

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new HistoryBenchmark()).setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (rounds < 1 || messages < 1 || size < 0) {
            throw new CommandLine.ParameterException(
                    new CommandLine(this), "--rounds and --messages must be positive, and --size at least 0");
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        SluiceMqTarget target =
                new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
            target.prepare(sandbox);
            if (baseline == null) {
                measureHistory(target, sandbox);
            } else {
                compareBuilds(new SluiceMqTarget(baseline.toAbsolutePath()), target, sandbox);
            }
        } catch (BenchmarkTargetException e) {
            results.require(false, "the run failed: " + e.getMessage());
        }
        return results.finish();
    }

    private static BridgedSluiceMq start(SluiceMqTarget target, ProcessSandbox sandbox, String yaml) throws Exception {
        return new BridgedSluiceMq(target, sandbox, FreePorts.next(), "-Xmx512m", yaml);
    }

    private void measureHistory(SluiceMqTarget target, ProcessSandbox sandbox) throws Exception {
        try (BridgedSluiceMq broker = start(target, sandbox, HISTORY)) {
            compare(new Side("off", broker, "plain"), new Side("on", broker, "traced"));
            System.out.println("Omitted from the history: " + broker.metric("sluicemq_message_history_lost_total"));
            searchAll(broker, "Search");
            broker.stop();
        }
        try (BridgedSluiceMq broker = start(target, sandbox, HISTORY)) {
            // The first request verifies the password and loads the HTTP server's classes.
            broker.metric("sluicemq_message_history_lost_total");
            searchAll(broker, "After a restart, search");
        }
    }

    private void compareBuilds(SluiceMqTarget other, SluiceMqTarget target, ProcessSandbox sandbox) throws Exception {
        try (ProcessSandbox second = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(second::close));
            other.prepare(second);
            try (BridgedSluiceMq before = start(other, second, NO_HISTORY);
                    BridgedSluiceMq after = start(target, sandbox, NO_HISTORY)) {
                compare(new Side("baseline", before, "plain"), new Side("off", after, "plain"));
            }
        }
    }

    /** The slowest kind of search comes first, while the JVM has yet to compile the code. */
    private void searchAll(BridgedSluiceMq broker, String title) throws Exception {
        int total = (WARM_UP_ROUNDS + rounds) * messages;
        results.table(title + " among " + total + " messages", "Seconds");
        search(broker, "Selector with an equality", "{\"selector\": \"n = " + total / 2 + "\"}");
        search(broker, "Selector with a range", "{\"selector\": \"n < 1\"}");
        search(broker, "Oldest ID", "{\"ids\": [\"" + idOf(0) + "\"]}");
        search(broker, "Newest ID", "{\"ids\": [\"" + idOf(total - 1) + "\"]}");
    }

    private static String idOf(int number) {
        return new UUID(0, number).toString();
    }

    private void compare(Side first, Side second) throws Exception {
        results.table("Messages", "Per second, " + first.label, "Per second, " + second.label, "Ratio",
                "CPU ns, " + first.label, "CPU ns, " + second.label);
        compare(List.of(first, second), true);
        compare(List.of(first, second), false);
    }

    /** Each kind of message has its own virtual host, and so its own history. */
    private void compare(List<Side> sides, boolean persistent) throws Exception {
        String kind = persistent ? "persistent" : "transient";
        List<List<Double>> rates = List.of(new ArrayList<>(), new ArrayList<>());
        long[] cpuNanos = new long[2];
        try (Connection producer = sides.getFirst().broker.connect(kind);
                Connection consumer = sides.getFirst().broker.connect(kind);
                Connection secondProducer = sides.getLast().broker.connect(kind);
                Connection secondConsumer = sides.getLast().broker.connect(kind)) {
            for (int round = 0; round < WARM_UP_ROUNDS + rounds; round++) {
                for (int i = 0; i < sides.size(); i++) {
                    Side side = sides.get(i);
                    long cpu = side.broker.cpuNanos();
                    long start = System.nanoTime();
                    transfer(i == 0 ? producer : secondProducer, i == 0 ? consumer : secondConsumer, side.queue,
                            persistent, round * messages);
                    if (round >= WARM_UP_ROUNDS) {
                        rates.get(i).add(messages / BridgeResults.secondsSince(start));
                        cpuNanos[i] += side.broker.cpuNanos() - cpu;
                    }
                }
            }
        }
        double off = BridgeResults.median(rates.getFirst());
        double on = BridgeResults.median(rates.getLast());
        results.row(kind, Math.round(off), Math.round(on), String.format(Locale.ROOT, "%.2f", on / off),
                cpuNanos[0] / rounds / messages, cpuNanos[1] / rounds / messages);
        results.require(on / off >= MIN_RATIO, kind + ": at least " + MIN_RATIO + " times the throughput");
    }

    private void transfer(Connection producer, Connection consumer, String queue, boolean persistent, int first)
            throws Exception {
        Semaphore window = new Semaphore(IN_FLIGHT);
        byte[] body = new byte[size];
        try (Channel out = producer.createChannel(); Channel in = consumer.createChannel()) {
            out.queueDeclare(queue, true, false, false, null);
            out.confirmSelect();
            in.basicConsume(queue, false, (_, delivery) -> {
                long tag = delivery.getEnvelope().getDeliveryTag();
                if (tag % ACK_BATCH == 0 || tag == messages) {
                    in.basicAck(tag, true);
                    window.release((int) ((tag - 1) % ACK_BATCH + 1));
                }
            }, _ -> {});
            for (int n = first; n < first + messages; n++) {
                acquire(window, 1);
                out.basicPublish("", queue, new AMQP.BasicProperties.Builder().deliveryMode(persistent ? 2 : 1)
                        .messageId(idOf(n)).headers(Map.of("n", n)).build(), body);
            }
            out.waitForConfirmsOrDie(BridgeResults.TIMEOUT.toMillis());
            acquire(window, IN_FLIGHT);
        }
    }

    private static void acquire(Semaphore window, int permits) throws Exception {
        if (!window.tryAcquire(permits, BridgeResults.TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
            throw new BenchmarkTargetException("the consumer receives no messages");
        }
    }

    private void search(BridgedSluiceMq broker, String name, String request) throws Exception {
        long start = System.nanoTime();
        JsonNode result = broker.post("/api/trace/persistent", request);
        double seconds = BridgeResults.secondsSince(start);
        results.row(name, String.format(Locale.ROOT, "%.2f", seconds));
        results.require(result.findValuesAsString("state").equals(List.of("acknowledged"))
                && result.path("incomplete").isEmpty(), name + ": one complete trace");
        results.require(seconds < MAX_SEARCH_SECONDS, name + ": under " + MAX_SEARCH_SECONDS + " s");
    }
}
