package io.sluicemq.crash.cluster;

import io.sluicemq.process.BrokerJvm;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Looks for leaks and lost messages in a cluster and a linked broker that run for a long time under light load. */
@Command(
        name = "soak",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description = "Runs all protocols through a cluster and a bridge, with a failover about every three minutes.",
        footer = {"", "Exit code: 0 on success, 1 if a message is lost or a resource grows, 2 on usage errors."})
public final class SoakCampaign implements Callable<Integer> {
    private static final int MINUTES_PER_ROUND = 3;
    private static final int MIN_ROUNDS = 4;

    /** Never killed, so that a leak has the whole run and many changes of role to show. */
    private static final String SURVIVOR = "c";

    /** Long enough for the pauses of sampling and of a busy machine not to cause elections. */
    private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(3);

    private static final HistoryWorkload.Profile LOAD =
            new HistoryWorkload.Profile(HistoryClients.withoutFailover(), 2_000, 40);

    @Option(names = "--minutes", paramLabel = "N", description = "Duration.")
    private int minutes = 60;

    private final List<ResourceSample> samples = new ArrayList<>();

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SoakCampaign()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (minutes < 1) {
            throw new CommandLine.ParameterException(new CommandLine(this), "--minutes must be at least 1");
        }
        Path directory = Files.createTempDirectory("sluicemq-soak-");
        System.out.println("Running in " + directory);
        try (var cluster = new ClusterProcesses(directory, ClusterLayout.THREE, ELECTION_TIMEOUT);
                var workload = new HistoryWorkload(cluster, LOAD)) {
            start(cluster);
            workload.start(new Random());
            workload.awaitProgress();
            runRounds(cluster, workload);
            cluster.checkLogs();
            List<String> growth = ResourceSample.growth(samples);
            ClusterHistory.check(growth.isEmpty(), "resources are not flat", growth);
        } catch (AssertionError violation) {
            violation.printStackTrace(System.out);
            System.out.println("FAILED; the data directories and logs are in " + directory);
            return 1;
        }
        System.out.println("Nothing confirmed was lost; heap, direct memory, file descriptors and disk stayed flat.");
        FileTrees.delete(directory);
        return 0;
    }

    /** The bridge carries a copy of every message, so the audits verify the link as well. */
    private static void start(ClusterProcesses cluster) throws IOException, InterruptedException {
        Files.writeString(cluster.config(ClusterProcesses.REMOTE),
                "users: [{name: link, password: secret, link: true}]\n", StandardOpenOption.APPEND);
        String bridge = """
                bridges:
                  - {name: soak, urls: ['amqp://127.0.0.1:%d'], user: link, password: secret, queues: [%s], forward: always}
                """.formatted(cluster.port(ClusterProcesses.REMOTE), HistoryWorkload.RETAINED);
        for (String node : cluster.nodes) {
            Files.writeString(cluster.config(node), bridge, StandardOpenOption.APPEND);
        }
        cluster.useCommand(BrokerJvm.uncachedCommand(ResourceSample.JVM_OPTIONS.toArray(String[]::new)));
        cluster.start(ClusterProcesses.REMOTE);
        cluster.startAll();
        cluster.initialize();
    }

    private void runRounds(ClusterProcesses cluster, HistoryWorkload workload)
            throws IOException, InterruptedException {
        int rounds = Math.max(MIN_ROUNDS, minutes / MINUTES_PER_ROUND);
        Instant start = Instant.now();
        System.out.println("minute  broker  role      up minutes  heap MiB  direct MiB  descriptors  disk MiB");
        for (int round = 1; round <= rounds; round++) {
            String failover = round % 2 == 0 ? killLeader(cluster, workload) : transferLeadership(cluster);
            workload.awaitProgress();
            Instant end = start.plus(Duration.ofMinutes(minutes).multipliedBy(round).dividedBy(rounds));
            Thread.sleep(Math.max(0, Duration.between(Instant.now(), end).toMillis()));
            String leader = cluster.awaitHealthy();
            long confirmed = workload.audit(leader, ClusterProcesses.REMOTE);
            System.out.printf("Round %d of %d: %s; %,d confirmed copies delivered so far%n",
                    round, rounds, failover, confirmed);
            for (String node : cluster.nodes) {
                sample(cluster, node, node.equals(leader) ? "leader" : "follower", round, start);
            }
            sample(cluster, ClusterProcesses.REMOTE, "linked", round, start);
            workload.resumeProducers();
        }
    }

    private static String transferLeadership(ClusterProcesses cluster) throws InterruptedException {
        String next = cluster.awaitHealthy().equals(SURVIVOR) ? "a" : SURVIVOR;
        cluster.await("node " + next + " leads", () -> cluster.admin(next, "transfer", next).has("state"));
        return "leadership transferred to " + next;
    }

    private static String killLeader(ClusterProcesses cluster, HistoryWorkload workload)
            throws IOException, InterruptedException {
        String leader = cluster.awaitHealthy();
        while (leader.equals(SURVIVOR)) {
            transferLeadership(cluster);
            workload.awaitProgress();
            leader = cluster.awaitHealthy();
        }
        cluster.kill(leader);
        workload.awaitConfirm(SURVIVOR, 0);
        cluster.start(leader);
        return "leader " + leader + " killed";
    }

    private void sample(ClusterProcesses cluster, String node, String role, int round, Instant start)
            throws IOException, InterruptedException {
        ProcessHandle process = ProcessHandle.of(cluster.process(node).pid()).orElseThrow();
        ResourceSample sample = ResourceSample.take(round, role, process.pid(), cluster.data(node));
        samples.add(sample);
        System.out.printf("%6.1f  %-6s  %-8s  %10.1f  %8.1f  %10.1f  %11.0f  %8.1f%n",
                minutesSince(start), node, role, minutesSince(process.info().startInstant().orElseThrow()),
                sample.heapMib(), sample.directMib(), sample.files(), sample.diskMib());
    }

    private static double minutesSince(Instant start) {
        return Duration.between(start, Instant.now()).toSeconds() / 60.0;
    }
}
