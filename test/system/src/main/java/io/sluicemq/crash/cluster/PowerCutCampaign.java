package io.sluicemq.crash.cluster;

import io.sluicemq.crash.cluster.FaultDevice.FileSystem;
import io.sluicemq.crash.cluster.PowerCutRun.Fault;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs brokers on real file systems over a device that loses power and fails, and stops at the first violation. */
@Command(name = "power-cuts", mixinStandardHelpOptions = true, sortOptions = false, showDefaultValues = true,
        description = "Cuts the power of a device, and fails its writes, flushes and reads, also during recovery.",
        footer = {"", "It needs Linux, root, /dev/fuse, loop devices, xfsprogs and a C compiler.",
            "The seed determines the faults, but not their timing.",
            "Exit code: 0 on success, 1 on a violation, 2 on usage errors."})
public final class PowerCutCampaign implements Callable<Integer> {
    private static final int MAX_CONTROL_CUTS = 20;

    enum Part {
        /** See {@link DeviceScenario}. */
        SCENARIOS,
        /** A broker that does not sync must lose messages. */
        CONTROL,
        SINGLE,
        CLUSTER
    }

    @Option(names = "--rounds", description = "Number of rounds, divided among brokers, clusters and file systems.")
    private int rounds = 300;

    @Option(names = "--seed", description = "Random seed.")
    private long seed = System.currentTimeMillis();

    @Option(names = "--parts", split = ",", description = "The parts to run.")
    private List<Part> parts = new ArrayList<>(List.of(Part.values()));

    @Option(names = "--scenarios", split = ",", description = "The scenarios of the first part.")
    private List<DeviceScenario.Kind> scenarios = new ArrayList<>(List.of(DeviceScenario.Kind.values()));

    @Option(names = "--file-systems", split = ",", description = "The file systems to use.")
    private List<FileSystem> fileSystems = new ArrayList<>(List.of(FileSystem.values()));

    @Option(names = "--release", paramLabel = "DIR", description = "Tests an unpacked release instead of this build.")
    private Path release;

    private final PrintStream out = System.out;
    private Path program;

    public static void main(String[] arguments) {
        System.exit(
                new CommandLine(new PowerCutCampaign()).setCaseInsensitiveEnumValuesAllowed(true).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Path directory = Files.createTempDirectory("sluicemq-power-");
        out.println("Running in " + directory + " with seed " + seed);
        program = FaultDevice.compile(directory);
        var random = new Random(seed);
        long runs = fileSystems.size() * parts.stream().filter(part -> part.compareTo(Part.SINGLE) >= 0).count();
        try {
            for (Part part : parts) {
                for (FileSystem type : fileSystems) {
                    out.println(part + " on " + type);
                    Path home = Files.createDirectory(directory.resolve(part + "-" + type));
                    switch (part) {
                        case SCENARIOS -> runScenarios(home, type);
                        case CONTROL -> runControl(home, type, random);
                        case SINGLE, CLUSTER -> runRounds(part, home, type, random, Math.ceilDiv(rounds, runs));
                    }
                }
            }
        } catch (AssertionError violation) {
            violation.printStackTrace(out);
            out.println("FAILED; the logs are in " + directory);
            return 1;
        }
        out.println("PASSED");
        FileTrees.delete(directory);
        return 0;
    }

    private ClusterProcesses withCommand(ClusterProcesses cluster) throws IOException, InterruptedException {
        cluster.useCommand(release == null
                ? BrokerJvm.command()
                : List.of("env", "SLUICEMQ_JAVA_HOME=" + System.getProperty("java.home"),
                        "SLUICEMQ_JAVA_OPTS=-Xmx256m " + ChildJvm.QUICK_JIT,
                        release.resolve("bin/sluicemq").toString()));
        return cluster;
    }

    private void runScenarios(Path home, FileSystem type) throws Exception {
        for (DeviceScenario.Kind kind : scenarios) {
            ClusterProcesses broker = ClusterProcesses.single(Files.createDirectory(home.resolve(kind.name())));
            try (var scenario = new DeviceScenario(withCommand(broker), program, type)) {
                out.println("  " + kind + ": " + scenario.run(kind));
            }
        }
    }

    private void runControl(Path home, FileSystem type, Random random) throws Exception {
        ClusterProcesses broker = withCommand(ClusterProcesses.single(home));
        Path config = broker.config("a");
        Files.writeString(config, Files.readString(config).replace("storage: {", "storage: {sync: os, "));
        try (var run = new PowerCutRun(broker, random, out)) {
            run.start(program, type);
            for (int cut = 1; cut <= MAX_CONTROL_CUTS; cut++) {
                try {
                    run.round(Fault.CUT, false);
                } catch (AssertionError violation) {
                    // A ledger needs several attempts to prove a loss, so a consumer may report one first.
                    if (!run.hasLostData() && !violation.toString().contains(ClusterHistory.LOST_ACKNOWLEDGEMENT)) {
                        throw violation;
                    }
                    out.println("  as expected, cut " + cut + " lost data: " + violation.getMessage());
                    return;
                }
            }
        }
        throw new AssertionError("a broker without syncs lost nothing, so the device or the ledgers do not work");
    }

    private void runRounds(Part part, Path home, FileSystem type, Random random, long count) throws Exception {
        ClusterProcesses cluster = part == Part.SINGLE
                ? ClusterProcesses.single(home)
                : new ClusterProcesses(home, ClusterLayout.THREE, Duration.ofSeconds(2));
        try (var run = new PowerCutRun(withCommand(cluster), random, out)) {
            run.start(program, type);
            // Each fault occurs with and without its repetition during recovery before any case occurs again.
            List<Integer> cases = new ArrayList<>(IntStream.range(0, 2 * Fault.values().length).boxed().toList());
            for (int round = 0; round < count; round++) {
                if (round % cases.size() == 0) {
                    Collections.shuffle(cases, random);
                }
                int next = cases.get(round % cases.size());
                run.round(Fault.values()[next / 2], next % 2 == 1);
            }
            String summary = run.finish();
            out.println("  " + count + " rounds and a final cut lost nothing: " + summary);
        }
    }
}
