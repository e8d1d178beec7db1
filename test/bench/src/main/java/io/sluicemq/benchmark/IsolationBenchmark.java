package io.sluicemq.benchmark;

import io.sluicemq.cli.UsageErrorHandler;
import jakarta.jms.JMSException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * {@code test/run isolation}: measures an {@link IsolationBystander} in each {@link IsolationScenario}.
 *
 * <p>A broker serves the scenarios in turn, so that its code is compiled. It is replaced once it has blocked the
 * bystander, so that one bad result does not cause the next.
 */
@Command(name = "isolation", sortOptions = false,
        description = "Measure a bystander beside noisy neighbours, on brokers with default settings and equal memory and disk.",
        footer = {"", "Exit codes: 0 measured, 1 a broker could not be measured, 2 usage error."})
public final class IsolationBenchmark implements Callable<Integer> {

    private static final int RATE = 500;
    private static final int WARMUP_RATE = 4000;
    private static final long MAX_DISK_BYTES = 4L << 30;
    private static final Duration NEIGHBOUR_TIMEOUT = Duration.ofMinutes(5);
    private static final String NEIGHBOUR = "neighbour";

    private enum Peer {
        SLUICEMQ, RABBITMQ, ARTEMIS
    }

    @Spec
    private CommandSpec spec;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Mixin
    private SampleFileOption samples;

    @Option(names = "--peers", paramLabel = "NAME", split = ",", defaultValue = "sluicemq,rabbitmq,artemis",
            description = "Comma-separated brokers (default: ${DEFAULT-VALUE}).")
    private List<Peer> peers;

    @Option(names = "--scenario", paramLabel = "NAME", split = ",",
            description = "Comma-separated scenarios: ${COMPLETION-CANDIDATES} (default: all).")
    private List<IsolationScenario> scenarios = List.of(IsolationScenario.values());

    @Option(names = "--seconds", paramLabel = "N", defaultValue = "8",
            description = "Duration of each measurement (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(names = "--warmup", paramLabel = "SECONDS", defaultValue = "18",
            description = "Warm-up of each broker (default: ${DEFAULT-VALUE}).")
    private int warmup;

    @Option(names = "--dir", paramLabel = "DIR", defaultValue = "${env:SLUICEMQ_SMALL_DISK}",
            description = "A file system of at most 4 GiB, which the benchmark fills (default: a new one of 1 GiB).")
    private Path disk;

    private final IsolationReport report = new IsolationReport();

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new IsolationBenchmark()).setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler(new UsageErrorHandler()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (disk == null || !Files.isDirectory(disk) || disk.toFile().getTotalSpace() > MAX_DISK_BYTES) {
            throw new ParameterException(spec.commandLine(), "--dir must be on a file system of at most 4 GiB");
        }
        if (Math.min(seconds, warmup) < 1 || Math.max(seconds, warmup) > 120) {
            throw new ParameterException(spec.commandLine(), "--seconds and --warmup must be from 1 to 120");
        }
        MachineInfo.busy().ifPresent(warning -> System.err.println("Warning: " + warning));
        List<String> conditions = new ArrayList<>(List.of(MachineInfo.description(), MachineInfo.disk(disk),
                "each broker has %d MiB of memory and %d MiB of disk; the bystander offers %d msg/s for %d s".formatted(
                        IsolationTarget.MEMORY_MEBIBYTES, disk.toFile().getUsableSpace() >> 20, RATE, seconds)));
        int exitCode = CommandLine.ExitCode.OK;
        for (Peer peer : peers) {
            IsolationTarget target = target(peer);
            try {
                measure(target);
                conditions.add(target.name() + ": " + target.version());
            } catch (BenchmarkTargetException | JMSException | IOException | TimeoutException e) {
                conditions.add(target.name() + " could not be measured completely: " + e);
                exitCode = CommandLine.ExitCode.SOFTWARE;
            }
        }
        System.out.println(report.table() + "\n- " + String.join("\n- ", conditions));
        return exitCode;
    }

    private static IsolationTarget target(Peer peer) {
        Path checkout = Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath();
        return switch (peer) {
            case SLUICEMQ -> new SluiceMqTarget(checkout);
            case RABBITMQ -> new RabbitMqTarget("rabbitmq", 1, false);
            case ARTEMIS -> new ArtemisTarget(checkout);
        };
    }

    private static ProcessSandbox closedAtExit(ProcessSandbox sandbox) {
        Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
        return sandbox;
    }

    private void measure(IsolationTarget target)
            throws BenchmarkTargetException, JMSException, IOException, TimeoutException, InterruptedException {
        try (ProcessSandbox sandbox = closedAtExit(new ProcessSandbox())) {
            target.prepare(sandbox);
        }
        Iterator<IsolationScenario> remaining = EnumSet.copyOf(scenarios).iterator();
        while (remaining.hasNext()) {
            try (ProcessSandbox sandbox = closedAtExit(new ProcessSandbox(disk))) {
                var broker = new IsolationEndpoint(
                        target.startWithLimitedMemory(sandbox).port(), target instanceof RabbitMqTarget);
                // The lower rate takes other paths through the broker, and lets its compiler catch up.
                warmUp(broker, WARMUP_RATE, Math.ceilDiv(warmup * 2, 3));
                warmUp(broker, RATE, warmup / 3);
                boolean blocked = false;
                while (remaining.hasNext() && !blocked) {
                    blocked = measure(target, broker, remaining.next()).isBlocked();
                }
            }
        }
    }

    private static void warmUp(IsolationEndpoint broker, int rate, int duration)
            throws JMSException, IOException, TimeoutException, InterruptedException {
        try (var bystander = new IsolationBystander(broker, "warmup-" + rate, rate, Math.max(1, duration))) {
            bystander.measure();
        }
    }

    private IsolationBystander.Result measure(IsolationTarget target, IsolationEndpoint broker,
            IsolationScenario scenario)
            throws BenchmarkTargetException, JMSException, IOException, TimeoutException, InterruptedException {
        try (var bystander = new IsolationBystander(broker, "bystander-" + scenario, RATE, seconds);
                ProcessSandbox clients = closedAtExit(new ProcessSandbox())) {
            if (scenario != IsolationScenario.ALONE) {
                startNeighbour(clients, broker, scenario);
            }
            long before = operations(clients);
            long start = System.nanoTime();
            IsolationBystander.Result result = bystander.measure();
            String load = scenario.describeLoad(before, operations(clients), (System.nanoTime() - start) / 1e9);
            String note = ProcessSandbox.isListening(broker.port()) ? load : load + "; the broker stopped";
            System.err.print(report.add(scenario, target.name(), result, note));
            samples.add(new BenchmarkSample(scenario.title, target.name(), target.version(),
                    Map.of(ComparisonMetric.RATE, result.rate(), ComparisonMetric.P99, result.p99Millis()), note));
            return result;
        }
    }

    /** A real neighbour has its own machine, so this one runs at a lower priority than the broker. */
    private void startNeighbour(ProcessSandbox clients, IsolationEndpoint broker, IsolationScenario scenario)
            throws BenchmarkTargetException, InterruptedException {
        Process process = clients.start(NEIGHBOUR, clients.directory(), Map.of(), List.of(
                "nice", "-n", "10", LoadGeneratorProcess.JAVA, "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                "-cp", System.getProperty("java.class.path"), IsolationNeighbour.class.getName(), scenario.name(),
                Integer.toString(broker.port()), Boolean.toString(broker.rabbitMq()),
                disk.toAbsolutePath().toString()));
        clients.awaitReady(NEIGHBOUR, process, NEIGHBOUR_TIMEOUT, () -> operations(clients) > 0);
    }

    /** Returns the last count that the neighbour has printed, or 0. */
    private static long operations(ProcessSandbox clients) {
        Path log = clients.log(NEIGHBOUR);
        try (Stream<String> lines = Files.exists(log) ? Files.lines(log) : Stream.empty()) {
            return lines.filter(line -> line.matches("\\d+")).mapToLong(Long::parseLong).max().orElse(0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
