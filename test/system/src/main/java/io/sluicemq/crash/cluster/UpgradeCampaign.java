package io.sluicemq.crash.cluster;

import static io.sluicemq.crash.cluster.ClusterProcesses.REMOTE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.process.BrokerJvm;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Follows {@code docs/guides/upgrading.md} from an older release to this build. A linked broker stays on the older one. */
@Command(name = "upgrade", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Upgrades brokers and clusters that an older release has written, and verifies their data.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class UpgradeCampaign implements Callable<Integer> {

    enum UpgradeScenario {
        /** Also rolls back to the backup. */
        SINGLE_STOP,
        SINGLE_KILL,
        CLUSTER_STOP,
        CLUSTER_KILL,
        CLUSTER_ROLLING
    }

    private static final String SINGLE = "single";
    private static final String FORMAT_FILE = "sluicemq.format";

    /** Parts of {@link UpgradeWorkload#CONFIG}, and their form in the snapshots before the first release. */
    private static final Map<String, String> SNAPSHOT_KEYS = Map.of(
            "auto-create-queues: false\nlimits: {producer-window-size: 128KiB, ",
            "amqp10: {auto-create-queues: false, producer-window-size: 128KiB}\nlimits: {",
            "role: administrator}", "role: administrator, max-suspended-links: 5}",
            "max-delivery-attempts: 7}", "max-delivery-attempts: 7, home-shard: none}");

    @Option(names = "--from", required = true, paramLabel = "DIR",
            description = "The unpacked archive of the older release.")
    private Path release;

    @Option(names = "--only", split = ",", paramLabel = "SCENARIO",
            description = "Some of ${COMPLETION-CANDIDATES} (default: all).")
    private List<UpgradeScenario> scenarios = List.of(UpgradeScenario.values());

    @Option(names = "--backlog", defaultValue = "100000",
            description = "Messages in each of the two long queues (default: ${DEFAULT-VALUE}).")
    private int backlog;

    public static void main(String[] arguments) {
        System.exit(
                new CommandLine(new UpgradeCampaign()).setCaseInsensitiveEnumValuesAllowed(true).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (!Files.isRegularFile(release.resolve("conf/sluicemq.schema.json"))) {
            System.err.println(release + " is not an unpacked release: conf/sluicemq.schema.json is missing");
            return 2;
        }
        int exitCode = 0;
        for (UpgradeScenario scenario : scenarios) {
            Path directory = Files.createTempDirectory("sluicemq-upgrade-");
            try (var processes = ClusterProcesses.direct(directory, Duration.ofSeconds(5))) {
                new UpgradeRun(scenario, processes, directory.resolve("backup")).run();
            } catch (Exception | AssertionError e) {
                System.out.println(scenario + " FAILED; the data and logs are in " + directory);
                e.printStackTrace(System.out);
                exitCode = 1;
                continue;
            }
            System.out.println(scenario + " passed");
            FileTrees.delete(directory);
        }
        return exitCode;
    }

    private final class UpgradeRun {
        private final List<String> older = List.of("env", "SLUICEMQ_JAVA_HOME=" + System.getProperty("java.home"),
                "SLUICEMQ_JAVA_OPTS=-Xmx256m " + ChildJvm.QUICK_JIT, release.resolve("bin/sluicemq").toString());
        private final UpgradeScenario scenario;
        private final ClusterProcesses processes;
        private final Path backup;
        private final boolean clustered;
        private final List<String> nodes;
        private final String first;
        private final UpgradeWorkload workload;

        UpgradeRun(UpgradeScenario scenario, ClusterProcesses processes, Path backup) {
            this.scenario = scenario;
            this.processes = processes;
            this.backup = backup;
            clustered = scenario != UpgradeScenario.SINGLE_STOP && scenario != UpgradeScenario.SINGLE_KILL;
            nodes = clustered ? processes.nodes : List.of(SINGLE);
            first = nodes.getFirst();
            processes.singleBrokers.put(SINGLE, 1);
            workload = new UpgradeWorkload(processes, first, backlog);
        }

        void run() throws Exception {
            configure();
            processes.useCommand(older);
            processes.start(REMOTE);
            start();
            if (clustered) {
                processes.initialize();
            }
            awaitServing();
            workload.declare();
            workload.write(0);
            recover(); // so that one round is in a checkpoint and the other follows it
            workload.write(1);
            workload.recordDefinitions();

            String olderConfig = Files.readString(processes.config(first));
            upgrade();
            workload.verifyDefinitions();
            workload.verifyBacklog(0);
            recover(); // now from the records of both releases
            workload.verifyDefinitions();
            workload.verifyBacklog(1);
            workload.verifyMessages();
            workload.verifyLinks();
            processes.checkLogs();
            if (scenario == UpgradeScenario.SINGLE_STOP) {
                rollBack(olderConfig);
            }
        }

        private void configure() throws IOException {
            String config = UpgradeWorkload.CONFIG.formatted(processes.port(REMOTE));
            if (Files.readString(release.resolve("conf/sluicemq.schema.json")).contains("max-suspended-links")) {
                for (var edit : SNAPSHOT_KEYS.entrySet()) {
                    assertThat(config).contains(edit.getKey());
                    config = config.replace(edit.getKey(), edit.getValue());
                }
            }
            Files.copy(processes.config(REMOTE), processes.config(SINGLE));
            Files.writeString(processes.config(REMOTE), UpgradeWorkload.PEER_CONFIG, APPEND);
            for (String node : nodes) {
                Files.writeString(processes.config(node), config, APPEND);
            }
        }

        private void upgrade() throws Exception {
            for (String node : nodes) {
                String config = Files.readString(processes.config(node));
                for (var edit : SNAPSHOT_KEYS.entrySet()) {
                    config = config.replace(edit.getValue(), edit.getKey());
                }
                Files.writeString(processes.config(node), config);
            }
            processes.useCommand(BrokerJvm.command());
            switch (scenario) {
                case SINGLE_STOP -> {
                    execute(0, BrokerJvm.command(), "config", "check", "--config", processes.config(SINGLE).toString());
                    processes.stop(SINGLE);
                    execute(0, older, "backup", "--data", processes.data(SINGLE).toString(), backup.toString());
                }
                case SINGLE_KILL, CLUSTER_KILL -> nodes.forEach(processes::kill);
                case CLUSTER_STOP -> {
                    for (String node : leaderLast()) {
                        processes.stop(node);
                    }
                }
                case CLUSTER_ROLLING -> {
                    for (String node : leaderLast()) {
                        processes.await("node " + node + " can stop",
                                () -> processes.admin(node, "can-stop", node).path("can_stop").asBoolean());
                        processes.stop(node);
                        processes.start(node);
                        awaitServing();
                        workload.verifyRoundTrip(node);
                    }
                }
            }
            start();
            awaitServing();
        }

        private void rollBack(String olderConfig) throws Exception {
            processes.stop(SINGLE);
            if (Files.mismatch(backup.resolve(FORMAT_FILE), processes.data(SINGLE).resolve(FORMAT_FILE)) >= 0) {
                assertThat(execute(1, older, "serve", "--port", "0", "--data", processes.data(SINGLE).toString()))
                        .contains("has format");
            }
            Files.move(processes.data(SINGLE), backup.resolveSibling("upgraded"));
            Files.move(backup, processes.data(SINGLE));
            Files.writeString(processes.config(SINGLE), olderConfig);
            processes.useCommand(older);
            start();
            awaitServing();
            workload.verifyDefinitions();
            workload.verifyBacklog(0);
            workload.verifyBacklog(1);
            workload.verifyMessages();
        }

        private List<String> leaderLast() throws InterruptedException {
            return nodes.stream().sorted(Comparator.comparing(processes.awaitHealthy()::equals)).toList();
        }

        /** Makes a broker load the journal again, by a restart or on another node. */
        private void recover() throws Exception {
            if (clustered) {
                List<String> order = leaderLast();
                processes.admin(order.getLast(), "transfer", order.getFirst());
            } else {
                processes.stop(SINGLE);
                start();
            }
            awaitServing();
        }

        private void start() throws IOException {
            for (String node : nodes) {
                processes.start(node);
            }
        }

        private void awaitServing() throws InterruptedException {
            if (clustered) {
                processes.awaitHealthy();
            }
            processes.await("the brokers serve clients", workload::isServed);
        }
    }

    private static String execute(int exitCode, List<String> program, String... arguments)
            throws IOException, InterruptedException {
        Process process = new ProcessBuilder(Stream.concat(program.stream(), Stream.of(arguments)).toList())
                .redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as("exit code of %s: %s", List.of(arguments), output).isEqualTo(exitCode);
        return output;
    }
}
