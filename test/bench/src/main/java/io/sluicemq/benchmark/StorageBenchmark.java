package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.store.JournalFiles;
import io.sluicemq.testkit.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code test/run storage}: measures what compaction costs on a real disk, and how journal reads share it. */
@Command(name = "storage", mixinStandardHelpOptions = true, sortOptions = false, showDefaultValues = true,
        description = {"Saturate a busy queue while a tenth of the bytes stays in a slow queue, a stream or a history.",
            "Then drain a backlog beside another tenant's filtered stream readers."})
public final class StorageBenchmark implements Callable<Integer> {
    enum Scenario {
        SLOW_QUEUE, STREAM, HISTORY, FILTERED_READERS
    }

    private static final int BODY_BYTES = 16 << 10;
    private static final int UNCONFIRMED = 250;
    private static final int KEPT_EVERY = 10;
    private static final int SAMPLES = 64;
    private static final int STREAMS = 200;
    private static final int STREAM_MESSAGES = 20_000;
    private static final String FANOUT = "amq.fanout";
    private static final String LAST = "last";
    private static final int BACKLOG_MESSAGES = 100_000;
    private static final long STALL_SECONDS = 120;

    @Spec
    private CommandSpec spec;

    @Option(names = "--scenarios", split = ",", description = "The scenarios to run.")
    private List<Scenario> scenarios = new ArrayList<>(List.of(Scenario.values()));

    @Option(names = "--live-mib", paramLabel = "MIB", description = "Size of the messages that stay.")
    private long liveMib = 2048;

    @Option(names = "--release", paramLabel = "DIR", description = "A checkout or an unpacked release.",
            defaultValue = "${sys:sluicemq.checkout}")
    private Path release;

    @Option(names = "--dir", paramLabel = "DIR", description = "Parent of the data directories.",
            defaultValue = "${sys:java.io.tmpdir}")
    private Path directory;

    private int port;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new StorageBenchmark()).setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler(new UsageErrorHandler()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        print("%s%n%s", MachineInfo.description(), MachineInfo.disk(directory));
        for (Scenario scenario : scenarios) {
            try (ProcessSandbox sandbox = new ProcessSandbox(directory)) {
                Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close, "storage-interrupt"));
                Path data = sandbox.directory().resolve("data");
                start(sandbox, data);
                if (scenario == Scenario.FILTERED_READERS) {
                    measureDrain();
                } else {
                    measureCompaction(scenario, data);
                }
            }
        }
        return CommandLine.ExitCode.OK;
    }

    private void start(ProcessSandbox sandbox, Path data) throws BenchmarkTargetException, InterruptedException {
        SluiceMqTarget target = new SluiceMqTarget(release.toAbsolutePath());
        target.prepare(sandbox);
        port = FreePorts.next();
        Path config = sandbox.write("sluicemq.yaml", """
                virtual-hosts: ["/", other]
                address-settings: [{match: recorded, history-max-size: 1000GiB}]
                """);
        Process process = target.launch(sandbox, port, data, "-Xmx256m", List.of("--config", config.toString()));
        sandbox.awaitReady(target.name(), process, SluiceMqTarget.START_TIMEOUT,
                () -> BenchmarkTarget.acceptsClients(port));
    }

    private void measureCompaction(Scenario scenario, Path data) throws Exception {
        try (Connection producing = connect("/"); Connection consuming = connect("/")) {
            String kept = scenario == Scenario.HISTORY ? "recorded" : "kept";
            Producer producer = new Producer(producing);
            producer.declare("busy", Map.of());
            producer.declare(kept, scenario == Scenario.STREAM ? Map.of("x-queue-type", "stream") : Map.of());
            consume(consuming, "busy", () -> {});
            if (scenario == Scenario.HISTORY) {
                consume(consuming, kept, () -> {});
            }
            long perSample = (liveMib << 20) / BODY_BYTES / SAMPLES;
            long maxExcessBytes = 0;
            double heldSum = 0;
            long start = System.nanoTime();
            for (int sample = 1; sample <= SAMPLES; sample++) {
                for (long i = 0; i < perSample; i++) {
                    producer.publish("", "busy", KEPT_EVERY - 1, BODY_BYTES);
                    producer.publish("", kept, 1, BODY_BYTES);
                }
                long held = DiskUsageProbe.bytes(data);
                long live = sample * perSample * BODY_BYTES;
                maxExcessBytes = Math.max(maxExcessBytes, held - live * 3 / 2);
                heldSum += sample > SAMPLES * 3 / 4 ? (double) held / live : 0;
            }
            producer.awaitConfirms();
            long live = SAMPLES * perSample * BODY_BYTES;
            print("%s: %,.0f MiB/s published; in the last quarter, %.2f bytes held per live byte; at most %,d MiB above"
                    + " 1.5 times the live bytes; %.2f bytes written per live byte, without the busy queue's;"
                    + " longest pause between confirms %,d ms", scenario,
                    DiskUsageProbe.mebibytes(live * KEPT_EVERY) * 1e9 / (System.nanoTime() - start),
                    heldSum / (SAMPLES / 4), DiskUsageProbe.mebibytes(maxExcessBytes),
                    (double) writtenBytes(data) / live - (KEPT_EVERY - 1),
                    TimeUnit.NANOSECONDS.toMillis(producer.longestPauseNanos));
        }
    }

    /**
     * Returns the position of the newest segment, which its name states. The kernel's count of a process's writes is
     * too high, because it counts a whole large page after each sync.
     */
    private static long writtenBytes(Path data) throws IOException {
        try (Stream<Path> files = Files.list(data.resolve("log"))) {
            return files.map(file -> file.getFileName().toString()).filter(JournalFiles::isSegment)
                    .mapToLong(name -> HexFormat.fromHexDigitsToLong(name, 0, name.indexOf('.'))).max().orElseThrow();
        }
    }

    private void measureDrain() throws Exception {
        try (Connection tenant = connect("/"); Connection other = connect("other")) {
            Producer backlogs = new Producer(tenant);
            for (int i = 0; i < 3; i++) {
                backlogs.declare("backlog-" + i, Map.of());
                backlogs.publish("", "backlog-" + i, BACKLOG_MESSAGES, 1024);
            }
            backlogs.awaitConfirms();
            CountDownLatch scanning = new CountDownLatch(STREAMS);
            fillStreams(other);
            drain(tenant, "backlog-0"); // the warm-up
            double alone = drain(tenant, "backlog-1");
            Channel channel = other.createChannel();
            channel.basicQos(UNCONFIRMED);
            for (int i = 0; i < STREAMS; i++) {
                channel.basicConsume("stream-" + i, false, Map.of("x-stream-offset", "first", "x-stream-filter", LAST),
                        (_, _) -> scanning.countDown(), _ -> {});
            }
            double beside = drain(tenant, "backlog-2");
            print("%s: the drain takes %.2f s alone, and %.2f s (%.1f times as long) beside %d filtered streams,"
                    + " of which %d were still being read at its end", Scenario.FILTERED_READERS, alone, beside,
                    beside / alone, STREAMS, scanning.getCount());
        }
    }

    /** Only the last message of each stream matches the readers' filter. */
    private static void fillStreams(Connection connection) throws Exception {
        Producer producer = new Producer(connection);
        for (int i = 0; i < STREAMS; i++) {
            producer.declare("stream-" + i, Map.of("x-queue-type", "stream"));
            producer.channel.queueBind("stream-" + i, FANOUT, "");
        }
        producer.publish(FANOUT, "", STREAM_MESSAGES, 1024);
        producer.channel.basicPublish(FANOUT, "", MessageProperties.MINIMAL_PERSISTENT_BASIC.builder()
                .headers(Map.of("x-stream-filter-value", LAST)).build(), new byte[0]);
        producer.awaitConfirms();
    }

    /** Returns the duration in seconds. */
    private static double drain(Connection connection, String queue) throws Exception {
        CountDownLatch remaining = new CountDownLatch(BACKLOG_MESSAGES);
        long start = System.nanoTime();
        consume(connection, queue, remaining::countDown);
        if (!remaining.await(STALL_SECONDS, TimeUnit.SECONDS)) {
            throw new TimeoutException(remaining.getCount() + " messages remain in " + queue);
        }
        return (System.nanoTime() - start) / 1e9;
    }

    private static void consume(Connection connection, String queue, Runnable onMessage) throws IOException {
        Channel channel = connection.createChannel();
        channel.basicQos(2 * UNCONFIRMED);
        channel.basicConsume(queue, false, (_, delivery) -> {
            long tag = delivery.getEnvelope().getDeliveryTag();
            if (tag % (UNCONFIRMED / 5) == 0) {
                channel.basicAck(tag, true);
            }
            onMessage.run();
        }, _ -> {});
    }

    private static final class Producer {
        private final Channel channel;
        private final Semaphore window = new Semaphore(UNCONFIRMED);
        private long confirmed;
        private long lastConfirmNanos;
        private volatile long longestPauseNanos;

        Producer(Connection connection) throws IOException {
            channel = connection.createChannel();
            channel.confirmSelect();
            // The wait for all confirms reports a rejection.
            channel.addConfirmListener((tag, _) -> onConfirm(tag), (_, _) -> {});
        }

        private void onConfirm(long tag) {
            long now = System.nanoTime();
            longestPauseNanos = confirmed == 0 ? 0 : Math.max(longestPauseNanos, now - lastConfirmNanos);
            lastConfirmNanos = now;
            window.release((int) Math.max(0, tag - confirmed));
            confirmed = Math.max(confirmed, tag);
        }

        void declare(String queue, Map<String, Object> arguments) throws IOException {
            channel.queueDeclare(queue, true, false, false, arguments);
        }

        void publish(String exchange, String queue, int count, int bodyBytes) throws Exception {
            byte[] body = new byte[bodyBytes];
            for (int i = 0; i < count; i++) {
                if (!window.tryAcquire(STALL_SECONDS, TimeUnit.SECONDS)) {
                    throw new TimeoutException("no confirm for " + queue);
                }
                channel.basicPublish(exchange, queue, MessageProperties.MINIMAL_PERSISTENT_BASIC, body);
            }
        }

        void awaitConfirms() throws Exception {
            channel.waitForConfirmsOrDie(TimeUnit.SECONDS.toMillis(STALL_SECONDS));
        }
    }

    private Connection connect(String virtualHost) throws IOException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setVirtualHost(virtualHost);
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }

    private void print(String format, Object... values) {
        spec.commandLine().getOut().printf(Locale.ROOT, format + "%n", values).flush();
    }
}
