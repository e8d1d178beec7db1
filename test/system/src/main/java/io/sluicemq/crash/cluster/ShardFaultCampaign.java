package io.sluicemq.crash.cluster;

import io.sluicemq.process.BrokerJvm;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs three shards, one of them a cluster, through rounds of faults under load, and stops at the first violation. */
@Command(
        name = "shard-faults",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        showDefaultValues = true,
        description = "Kills, partitions, adds and drains shards, and checks the history of their clients.",
        footer = {
            "",
            "The seed determines the faults, but not their timing.",
            "Exit code: 0 on success, 1 on a violation, 2 on usage errors."
        })
public final class ShardFaultCampaign implements Callable<Integer> {

    enum Fault {
        KILL_OWNER,
        /** Kills a single broker other than the owner. */
        KILL_SHARD,
        KILL_LEADER,
        /** Withholds what a shard sends, so that its peers have messages in doubt, and then kills it. */
        MUTE_AND_KILL,
        /** Withholds the traffic to or from random processes, and then delivers it or closes the connections. */
        PARTITION,
        /** A partition that outlasts the timeout of the control connections. */
        LONG_PARTITION,
        /** Cuts the cluster's leader off from its followers and from the earlier shards. */
        ISOLATE_LEADER,
        /** Adds a fourth shard, or else drains and removes one, which is sometimes killed meanwhile. */
        ADD_OR_DRAIN
    }

    private static final int ROUNDS_PER_AUDIT = 10;
    private static final int ROUNDS_FOR_TRAINING = 15;
    private static final int MAX_OPERATIONS_PER_CONNECTION = 80;
    private static final int LONG_PARTITION_MILLIS = 11_000;

    @Option(names = "--rounds", description = "Number of faults.")
    private int rounds = 200;

    @Option(names = "--seed", description = "Random seed.")
    private long seed = System.currentTimeMillis();

    @Option(names = "--faults", split = ",", description = "Faults to inject, in random order; repeat one to favor it.")
    private List<Fault> faults = defaultFaults();

    @Option(names = "--clients", description = "A regular expression for the names of the clients, such as home.*.")
    private Pattern clients = Pattern.compile(".*");

    @Option(names = "--election-millis", description = "The cluster's election-timeout.")
    private int electionMillis = 1_500;

    @Option(names = "--pause-millis", description = "A client's longest pause between two operations.")
    private int pauseMillis = 300;

    @Option(names = "--aot-cache", description = "An AOT cache to share between runs of one build; created if missing.")
    private Path aotCache;

    private final PrintStream out;
    private Random random;
    private ClusterProcesses cluster;
    private ShardProcesses shards;
    private Runnable onSingleBrokerKilled;

    ShardFaultCampaign(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ShardFaultCampaign(System.out))
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    /** The faults that take longest occur least often. */
    private static List<Fault> defaultFaults() {
        List<Fault> all = new ArrayList<>(List.of(Fault.values()));
        all.addAll(List.of(Fault.KILL_SHARD, Fault.KILL_LEADER, Fault.MUTE_AND_KILL, Fault.MUTE_AND_KILL));
        all.addAll(Collections.nCopies(5, Fault.PARTITION));
        all.addAll(Collections.nCopies(3, Fault.ADD_OR_DRAIN));
        return all;
    }

    /** The clients of home queues have no failover, because order holds only within one connection. */
    private Map<String, HistoryClient.Factory> selectClients() {
        Map<String, HistoryClient.Factory> plain = HistoryClients.withoutFailover();
        Map<String, HistoryClient.Factory> failover = HistoryClients.withFailover();
        Map<String, HistoryClient.Factory> selected = new LinkedHashMap<>();
        selected.put("amqp091", plain.get("amqp091"));
        selected.put("stomp", plain.get("stomp"));
        selected.put("home.group.amqp091", plain.get("amqp091"));
        selected.put("home.first.amqp10", plain.get("amqp10"));
        for (String name : List.of("artemis-ha-xa", "activemq6-xa", "activemq6-durable", "qpid-jms-durable")) {
            selected.put(name, failover.get(name));
        }
        selected.put("qpid-jms-shared", failover.get("qpid-jms"));
        selected.keySet().removeIf(clients.asMatchPredicate().negate());
        if (selected.isEmpty()) {
            throw new CommandLine.ParameterException(new CommandLine(this), "--clients matches no client");
        }
        return selected;
    }

    @Override
    public Integer call() throws Exception {
        var profile = new HistoryWorkload.Profile(selectClients(), pauseMillis, MAX_OPERATIONS_PER_CONNECTION);
        Path directory = Files.createTempDirectory("sluicemq-shards-");
        out.println("Running in " + directory + " with seed " + seed + " and " + profile.clients().keySet());
        random = new Random(seed);
        try (var processes = new ClusterProcesses(directory, ClusterLayout.THREE, Duration.ofMillis(electionMillis));
                var workload = new HistoryWorkload(processes, profile)) {
            cluster = processes;
            onSingleBrokerKilled = workload::onSingleBrokerKilled;
            shards = new ShardProcesses(cluster, 1);
            start(workload, aotCache == null ? directory.resolve("node.aot") : aotCache);
            runRounds(workload);
        } catch (AssertionError violation) {
            violation.printStackTrace(out);
            out.println("FAILED; the data directories and logs are in " + directory);
            return 1;
        }
        out.println(rounds + " rounds: nothing confirmed was lost, duplicated or reordered.");
        FileTrees.delete(directory);
        return 0;
    }

    /** The cluster's first leader loads the classes of all roles, so it writes the AOT cache. */
    private void start(HistoryWorkload workload, Path cache) throws IOException, InterruptedException {
        List<String> cached = BrokerJvm.uncachedCommand("-XX:AOTCache=" + cache);
        boolean train = !Files.exists(cache) && (aotCache != null || rounds >= ROUNDS_FOR_TRAINING);
        if (train) {
            cluster.useCommand(BrokerJvm.uncachedCommand("-XX:AOTCacheOutput=" + cache));
            cluster.start("a");
            cluster.useCommand(BrokerJvm.uncachedCommand());
        } else {
            cluster.useCommand(Files.exists(cache) ? cached : BrokerJvm.command());
        }
        shards.startAll();
        cluster.initialize();
        shards.awaitHealthy();
        workload.start(random);
        workload.awaitProgress();
        if (train) {
            cluster.stop("a");
            cluster.useCommand(cached);
            shards.startAll();
        }
    }

    private void runRounds(HistoryWorkload workload) throws Exception {
        List<Fault> pending = new ArrayList<>();
        for (int round = 1; round <= rounds; round++) {
            if (pending.isEmpty()) {
                pending.addAll(faults);
            }
            Fault fault = pending.remove(random.nextInt(pending.size()));
            String leader = shards.awaitHealthy();
            out.printf("%tT round %d: %s, leader %s", System.currentTimeMillis(), round, fault, leader);
            inject(fault, leader);
            out.println();
            cluster.network.heal();
            shards.startAll();
            shards.awaitHealthy();
            recoverBranches();
            workload.awaitProgress();
            if (round % ROUNDS_PER_AUDIT == 0 || round == rounds) {
                String auditor = pick(shards.processes());
                long confirmed = workload.audit(auditor);
                cluster.checkLogs();
                out.printf("audit after round %d: %,d confirmed copies delivered once%n", round, confirmed);
                workload.resumeProducers();
            }
        }
    }

    private void recoverBranches() throws InterruptedException {
        cluster.await("XA recovery succeeds", () -> {
            FailoverJmsClient.recoverBranches(cluster.port(ShardProcesses.OWNER));
            return true;
        });
    }

    private void inject(Fault fault, String leader) throws Exception {
        List<String> serving = new ArrayList<>(shards.replaceable);
        serving.add(leader);
        switch (fault) {
            case KILL_OWNER -> kill(ShardProcesses.OWNER);
            case KILL_SHARD -> kill(pick(shards.replaceable));
            case KILL_LEADER -> kill(leader);
            case MUTE_AND_KILL -> {
                String victim = pick(serving);
                boolean owner = random.nextInt(3) == 0; // it dials all others, so its traffic goes towards their proxies
                cluster.network.partition((sender, receiver, initiator) -> initiator.equals(ShardProcesses.OTHER_SHARDS)
                        && victim.equals(owner ? receiver : sender));
                pause(1_000);
                kill(owner ? ShardProcesses.OWNER : victim);
                cluster.network.closeConnections(ShardProcesses.OTHER_SHARDS);
            }
            case PARTITION, LONG_PARTITION -> {
                List<String> cutOff = List.of(pick(serving), pick(serving));
                int direction = random.nextInt(3);
                out.print(", " + List.of("from ", "to ", "from and to ").get(direction) + cutOff);
                cluster.network.partition((sender, receiver, initiator) -> initiator.equals(ShardProcesses.OTHER_SHARDS)
                        && ((direction != 1 && cutOff.contains(sender))
                                || (direction != 0 && cutOff.contains(receiver))));
                Thread.sleep(fault == Fault.LONG_PARTITION ? LONG_PARTITION_MILLIS : 0);
                pause(1_200);
                if (random.nextInt(4) > 0) {
                    cluster.network.closeConnections(ShardProcesses.OTHER_SHARDS);
                }
            }
            case ISOLATE_LEADER -> {
                cluster.network.isolate(leader);
                String follower = pick(cluster.nodes.stream().filter(node -> !node.equals(leader)).toList());
                cluster.await("another node leads", () -> {
                    String next = cluster.status(follower).path("leader").asString("");
                    return cluster.nodes.contains(next) && !next.equals(leader);
                });
                pause(1_000);
            }
            case ADD_OR_DRAIN -> addOrDrain();
        }
    }

    private void addOrDrain() throws IOException, InterruptedException {
        if (shards.replaceable.size() == 1) {
            out.print(", adding");
            shards.add();
            return;
        }
        String shard = shards.replaceable.getFirst();
        out.print(", draining " + shard);
        shards.startDrain(shard);
        if (random.nextInt(3) == 0) {
            Thread.sleep(random.nextInt(200));
            kill(random.nextBoolean() ? shard : shards.replaceable.getLast());
            shards.startAll();
        }
        shards.finishDrain(shard);
    }

    private void kill(String process) {
        out.print(", killing " + process);
        cluster.kill(process);
        if (cluster.singleBrokers.containsKey(process)) {
            onSingleBrokerKilled.run();
        }
    }

    private void pause(int maxMillis) throws InterruptedException {
        Thread.sleep(maxMillis / 4 + random.nextInt(maxMillis * 3 / 4));
    }

    private String pick(List<String> names) {
        return names.get(random.nextInt(names.size()));
    }
}
