package io.sluicemq.benchmark;

import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.testkit.TestCertificates;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * {@code test/run compare}: benchmarks freshly started brokers one at a time, in interleaved rounds.
 *
 * <p>Exit codes: 0 success, 1 a broker failed (the others are still reported), 2 usage error.
 */
@Command(
        name = "compare",
        sortOptions = false,
        description = "Benchmark SluiceMQ and other brokers on this machine, one at a time.",
        footer = {
            "",
            "Peers: sluicemq (this checkout), sluicemq-limits (with address limits that are",
            "never reached), rabbitmq, rabbitmq-quorum, broker-j, artemis, activemq,",
            "sluicemq-cluster and rabbitmq-cluster (three nodes), tcp-relay and disk (upper",
            "bounds without a broker). Missing peers are installed in ~/.cache/sluicemq-peers",
            "or $SLUICEMQ_PEERS; RabbitMQ needs micromamba.",
            "Processes and temporary directories are cleaned up, even after Ctrl-C."
        })
public final class BrokerComparison implements Callable<Integer> {

    private static final int RUN_OVERHEAD_SECONDS = 5;
    private static final String BASELINE = "baseline";
    private static final String BASELINE_CLUSTER = "baseline-cluster";

    @Spec
    private CommandSpec spec;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Mixin
    private SampleFileOption samples;

    @Option(
            names = "--peers",
            paramLabel = "NAME",
            split = ",",
            description = "Comma-separated peers (default: ${DEFAULT-VALUE}).",
            defaultValue = "sluicemq,rabbitmq,broker-j,artemis,tcp-relay")
    private List<String> peerNames;

    @Option(
            names = "--scenario",
            paramLabel = "NAME",
            split = ",",
            description = "Comma-separated scenarios (default: transient-1x1,topic-20). All: ${sys:scenarios}.",
            defaultValue = "transient-1x1,topic-20")
    private List<String> scenarioNames;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            description = "Number of rounds; the table shows medians (default: ${DEFAULT-VALUE}).",
            defaultValue = "3")
    private int rounds;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            description = "Measurement duration of each run (default: ${DEFAULT-VALUE}).",
            defaultValue = "10")
    private int seconds;

    @Option(
            names = "--warmup",
            paramLabel = "SECONDS",
            description = "Warm-up duration of each run (default: ${DEFAULT-VALUE}).",
            defaultValue = "8")
    private int warmup;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = "Parent of the data directories (default: the system temporary directory).",
            defaultValue = "${sys:java.io.tmpdir}")
    private Path directory;

    @Option(
            names = "--baseline",
            paramLabel = "DIR",
            description = "Another checkout or installation of SluiceMQ, which runs as the peer " + BASELINE + " or "
                    + BASELINE_CLUSTER + ".")
    private Path baseline;

    @Option(
            names = "--round-trip",
            paramLabel = "MILLIS",
            description = "Round trip time that a proxy adds between the nodes of SluiceMQ clusters (default: 0).")
    private int roundTripMillis;

    @Option(
            names = "--serve",
            paramLabel = "PEER",
            description = "Only start one peer and print its port; stop it with Ctrl-C.")
    private String served;

    private final AtomicReference<ProcessSandbox> current = new AtomicReference<>();
    private volatile boolean interrupted;
    private boolean failed;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.setProperty("scenarios", BenchmarkScenario.labels());
        CommandLine line =
                new CommandLine(new BrokerComparison()).setParameterExceptionHandler(new UsageErrorHandler());
        System.exit(line.execute(arguments));
    }

    @Override
    public Integer call() throws InterruptedException, IOException {
        Path checkout = Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath();
        List<BenchmarkTarget> peers = peers(checkout, served == null ? peerNames : List.of(served));
        List<BenchmarkScenario> scenarios = scenarios();
        checkDirectory(scenarios);
        checkRange("--rounds", rounds, 1, 100);
        checkRange("--seconds", seconds, 1, 3600);
        checkRange("--warmup", warmup, 0, 600);
        CountDownLatch done = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> cleanUp(done), "compare-interrupt"));
        try {
            if (served != null) {
                return serve(peers.getFirst());
            }
            for (MavenLibraries client : scenarios.stream().flatMap(each -> each.client().stream()).toList()) {
                try (ProcessSandbox sandbox = sandbox()) {
                    client.install(sandbox, checkout);
                }
            }
            compare(prepared(peers), scenarios);
            return failed ? CommandLine.ExitCode.SOFTWARE : CommandLine.ExitCode.OK;
        } catch (BenchmarkTargetException | IOException e) {
            err().println(spec.name() + ": " + e.getMessage());
            err().flush();
            return CommandLine.ExitCode.SOFTWARE;
        } finally {
            done.countDown();
        }
    }

    private PrintWriter out() {
        return spec.commandLine().getOut();
    }

    private PrintWriter err() {
        return spec.commandLine().getErr();
    }

    private void cleanUp(CountDownLatch done) {
        if (done.getCount() == 0) {
            return;
        }
        interrupted = true;
        ProcessSandbox sandbox = current.getAndSet(null);
        if (sandbox != null) {
            sandbox.close();
        }
    }

    private void checkRange(String option, int value, int min, int max) {
        if (value < min || value > max) {
            throw new ParameterException(
                    spec.commandLine(), option + " must be from " + min + " to " + max + ", not " + value);
        }
    }

    private void checkDirectory(List<BenchmarkScenario> scenarios) throws IOException {
        if (!Files.isDirectory(directory)) {
            throw new ParameterException(spec.commandLine(), "--dir " + directory + " is not a directory");
        }
        if (scenarios.stream().anyMatch(BenchmarkScenario::isPersistent) && MachineInfo.isMemory(directory)) {
            throw new ParameterException(
                    spec.commandLine(),
                    directory + " is an in-memory file system; persistent scenarios need a --dir on a disk");
        }
    }

    private List<BenchmarkTarget> peers(Path checkout, List<String> names) {
        checkRange("--round-trip", roundTripMillis, 0, 200);
        if ((names.contains(BASELINE) || names.contains(BASELINE_CLUSTER)) != (baseline != null)) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--baseline and the peer " + BASELINE + " or " + BASELINE_CLUSTER + " need each other");
        }
        if (roundTripMillis > 0 && !List.of(SluiceMqClusterTarget.NAME, BASELINE_CLUSTER).containsAll(names)) {
            throw new ParameterException(spec.commandLine(), "--round-trip applies only to clusters of SluiceMQ");
        }
        Duration delay = Duration.ofMillis(roundTripMillis);
        Path other = baseline == null ? checkout : baseline.toAbsolutePath();
        List<BenchmarkTarget> all = List.of(
                new SluiceMqTarget(checkout),
                new SluiceMqTarget("sluicemq-limits", checkout, true),
                new SluiceMqTarget(BASELINE, other, false),
                new SluiceMqClusterTarget(SluiceMqClusterTarget.NAME, checkout, delay),
                new SluiceMqClusterTarget(BASELINE_CLUSTER, other, delay),
                new RabbitMqTarget("rabbitmq", 1, false),
                new RabbitMqTarget("rabbitmq-quorum", 1, true),
                new RabbitMqTarget("rabbitmq-cluster", BenchmarkCluster.NODES, true),
                new BrokerJTarget(checkout),
                new ArtemisTarget(checkout),
                new ActiveMqTarget(checkout),
                new TcpRelayTarget(),
                new DiskTarget());
        List<BenchmarkTarget> chosen = new ArrayList<>();
        for (String name : names) {
            chosen.add(all.stream()
                    .filter(each -> each.name().equals(name))
                    .findFirst()
                    .orElseThrow(() -> new ParameterException(
                            spec.commandLine(),
                            "unknown peer '" + name + "': expected one of "
                                    + String.join(", ", all.stream().map(BenchmarkTarget::name).toList()))));
        }
        return chosen;
    }

    private List<BenchmarkScenario> scenarios() {
        try {
            return scenarioNames.stream().map(BenchmarkScenario::of).toList();
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), e.getMessage());
        }
    }

    private ProcessSandbox sandbox() {
        ProcessSandbox sandbox = new ProcessSandbox(directory);
        current.set(sandbox);
        if (interrupted) {
            sandbox.close();
        }
        return sandbox;
    }

    private void print(String line) {
        out().println(line);
        out().flush();
    }

    /** Returns the available peers and reports the others. */
    private List<BenchmarkTarget> prepared(List<BenchmarkTarget> peers) throws InterruptedException {
        List<BenchmarkTarget> ready = new ArrayList<>();
        for (BenchmarkTarget peer : peers) {
            try (ProcessSandbox sandbox = sandbox()) {
                peer.prepare(sandbox);
                print(peer.name() + ": " + peer.details());
                ready.add(peer);
            } catch (BenchmarkTargetException e) {
                print(peer.name() + " skipped: " + e.getMessage());
                failed = true;
            }
        }
        return ready;
    }

    private int serve(BenchmarkTarget peer) throws BenchmarkTargetException, InterruptedException {
        try (ProcessSandbox sandbox = sandbox()) {
            peer.prepare(sandbox);
            BenchmarkTarget.Instance running = peer.start(sandbox, BenchmarkScenario.TRANSIENT_1X1);
            print(peer.name() + " (" + peer.details() + ") on 127.0.0.1:" + running.port()
                    + ", user guest, password guest,"
                    + " process " + running.pids().getFirst() + "; Ctrl-C stops it");
            ProcessHandle.of(running.pids().getFirst()).ifPresent(process -> process.onExit().join());
            return CommandLine.ExitCode.OK;
        }
    }

    private void compare(List<BenchmarkTarget> peers, List<BenchmarkScenario> scenarios)
            throws InterruptedException, IOException {
        Map<BenchmarkScenario, Map<BenchmarkTarget, List<BenchmarkMeasurement>>> found =
                new EnumMap<>(BenchmarkScenario.class);
        int runs = 0;
        for (BenchmarkScenario scenario : scenarios) {
            Map<BenchmarkTarget, List<BenchmarkMeasurement>> ofScenario = new LinkedHashMap<>();
            for (BenchmarkTarget peer : peers) {
                Optional<String> skipReason = peer.skipReason(scenario);
                if (skipReason.isPresent()) {
                    print(scenario.label() + ": " + peer.name() + " skipped: " + skipReason.get());
                } else {
                    ofScenario.put(peer, new ArrayList<>());
                    runs += rounds;
                }
            }
            found.put(scenario, ofScenario);
        }
        print(runs + " runs, about " + Math.ceilDiv(runs * (warmup + seconds + RUN_OVERHEAD_SECONDS), 60) + " minutes");
        MachineInfo.busy().ifPresent(this::print);
        String machine = MachineInfo.description() + "; " + MachineInfo.disk(directory) + ".";
        for (int round = 0; round < rounds; round++) {
            for (BenchmarkScenario scenario : scenarios) {
                // Rotate the order to cancel out ordering effects.
                List<BenchmarkTarget> order = new ArrayList<>(found.get(scenario).keySet());
                Collections.rotate(order, -round);
                for (BenchmarkTarget peer : order) {
                    BenchmarkMeasurement measurement = measure(peer, scenario);
                    if (interrupted) {
                        return;
                    }
                    found.get(scenario).get(peer).add(measurement);
                    printResult(round, scenario, peer, measurement);
                    samples.add(BenchmarkSample.of(scenario.label(), peer, measurement));
                }
            }
        }
        print("");
        print(conditions(machine));
        found.forEach(this::printTable);
    }

    private String conditions(String machine) {
        return (rounds == 1 ? "One round" : "Medians of " + rounds + " rounds") + " of " + seconds
                + " s after " + warmup + " s of warm-up, " + LocalDate.now(ZoneOffset.UTC) + ". " + machine;
    }

    private BenchmarkMeasurement measure(BenchmarkTarget peer, BenchmarkScenario scenario) throws InterruptedException {
        try (ProcessSandbox sandbox = sandbox(); var idle = new IdleConnectionSet()) {
            if (scenario.isTls()) {
                TestCertificates certificates = TestCertificates.in(sandbox.directory());
                certificates.certificate("ca");
                certificates.certificate("server");
                certificates.key("server");
                certificates.keyStore("server");
            }
            BenchmarkTarget.Instance running = peer.start(sandbox, scenario);
            idle.open(running.port(), scenario.idleConnections());
            BenchmarkMeasurement measurement =
                    peer.measure(sandbox, running, scenario, new BenchmarkDuration(warmup, seconds));
            idle.verifyOpen();
            // The data is discarded, so a clean shutdown would only take time.
            running.pids().forEach(pid -> ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly));
            return measurement;
        } catch (BenchmarkTargetException | IOException e) {
            return BenchmarkMeasurement.failed(e.getMessage());
        }
    }

    private void printResult(int round, BenchmarkScenario scenario, BenchmarkTarget peer,
            BenchmarkMeasurement measurement) {
        if (measurement.problem() != null) {
            failed = true;
            print(String.format("round %d  %-17s %-16s failed: %s",
                    round + 1, scenario.label(), peer.name(), measurement.problem()));
        } else {
            print(String.format(
                    "round %d  %-17s %-16s published %,9.0f/s  consumed %,9.0f/s  %6.2f µs CPU  p99 %,8.2f ms",
                    round + 1,
                    scenario.label(),
                    peer.name(),
                    measurement.publishedPerSecond(),
                    measurement.consumedPerSecond(),
                    measurement.brokerCpuMicros(),
                    measurement.p99Millis()));
        }
    }

    private void printTable(BenchmarkScenario scenario, Map<BenchmarkTarget, List<BenchmarkMeasurement>> ofScenario) {
        List<ScenarioResult> results = new ArrayList<>();
        ofScenario.forEach(
                (peer, measurements) -> results.add(new ScenarioResult(peer.name(), peer.details(), measurements)));
        print("");
        print(scenario.label() + ": " + scenario.description());
        print(ComparisonReport.text(results));
        ComparisonReport.summary(results).ifPresent(this::print);
    }
}
