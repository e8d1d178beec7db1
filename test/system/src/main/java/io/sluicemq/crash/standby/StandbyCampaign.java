package io.sluicemq.crash.standby;

import com.rabbitmq.client.Connection;
import io.sluicemq.crash.CatchUpOptions;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.harness.RealClients;
import io.sluicemq.harness.ResourceStack;
import io.sluicemq.standby.StandbyPromotion.Consent;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TcpProxy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Kills or fences the source site under load, promotes its standby, and checks the copy with {@link StandbyWorkload}.
 * The promoted process is the next round's source, and the old site its standby. A lost site may first return with
 * its data. {@link RememberedStateWorkload} adds a link and a stream, and {@link ShardedSiteRounds} moves.
 * {@link SmallDiskSites} then checks that a standby catches up from any state.
 */
@Command(name = "standby", mixinStandardHelpOptions = true, showDefaultValues = true,
        description = "Destroys or fences a site under load, and checks its promoted standby.")
public final class StandbyCampaign implements Callable<Integer> {

    private static final String SETTINGS = "io-threads: 2\nstorage: {segment-size: 1MiB}";
    private static final Pattern INSTANT = Pattern.compile("\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z");

    /** A fault of the standby or its network path before the switch. A planned switch needs a running standby. */
    private enum Fault {
        NONE,
        DELAY,
        RESET,
        PARTITION,
        RESTARTED_STANDBY,
        KILLED_STANDBY
    }

    @Option(names = "--rounds", defaultValue = "100", description = "Kills of the source site.")
    private int rounds;

    @Option(names = "--switches", defaultValue = "40", description = "Planned switches; two go there and back.")
    private int switches;

    @Option(names = "--moves", defaultValue = "12", description = "Switches of two shards around a move.")
    private int moves;

    @Option(names = "--cluster-every", defaultValue = "11", description = "Every Nth source is a cluster; 0 for none.")
    private int clusterEvery;

    @Option(names = "--pairs", defaultValue = "6", description = "Measurements of the rate with and without a standby.")
    private int pairs;

    @Option(names = "--seconds", defaultValue = "4", description = "Length of one measurement.")
    private int seconds;

    @Option(names = "--measured-nodes", defaultValue = "1", description = "Nodes of the measured source: 1 or 3.")
    private int measuredNodes;

    @Option(names = "--standby-dir", defaultValue = "/dev/shm",
            description = "A directory with 1 GiB on another device, for the measured standby.")
    private Path standbyParent;

    @Option(names = "--seed", description = "Random seed.")
    private long seed = System.nanoTime();

    @Mixin
    private CatchUpOptions catchUps = new CatchUpOptions();

    private final List<TcpProxy> paths = new ArrayList<>();
    private Random random;
    private String settings;
    private Connection peer;
    private StandbySite source;
    private StandbySite standby;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new StandbyCampaign()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Path directory = Files.createTempDirectory("sluicemq-standby-");
        System.out.println("Running in " + directory + " with --seed " + seed);
        random = new Random(seed);
        if (rounds + switches > 0) {
            try (ResourceStack resources = new ResourceStack()) {
                EmbeddedBroker linked = resources.push(EmbeddedBroker.start());
                peer = resources.push(RealClients.rabbitMq(linked).newConnection());
                settings = SETTINGS + "\n" + RememberedStateWorkload.settings(linked.port());
                int[] ports = StandbySite.freePorts();
                source = resources.push(new StandbySite(directory.resolve("a"), ports[0], BrokerJvm.command()));
                standby = resources.push(new StandbySite(directory.resolve("b"), ports[1], BrokerJvm.command()));
                while (paths.size() < StandbySite.MAX_NODES) {
                    paths.add(resources.push(TcpProxy.to(0)));
                }
                runRounds();
            }
        }
        if (moves > 0) {
            ShardedSiteRounds.run(directory, moves, random);
        }
        if (catchUps.isEnabled()) {
            SmallDiskSites.run(directory.resolve("catch-up"), SETTINGS, catchUps, random);
        }
        if (pairs > 0) {
            StandbyCostMeasurement.run(directory, standbyParent, measuredNodes, pairs, seconds);
        }
        FileTrees.delete(directory);
        return 0;
    }

    private void runRounds() throws Exception {
        long start = System.nanoTime();
        Map<String, Integer> counts = new TreeMap<>();
        source.configure(nodesOf(0), List.of(), settings, "");
        source.startBrokers();
        startStandby(0);
        source.awaitServing();
        for (int round = 0; round < rounds + switches; round++) {
            boolean planned = round >= rounds;
            Fault fault = Fault.values()[random.nextInt(Fault.values().length - (planned ? 1 : 0))];
            String kind =
                    (planned ? "planned switch from " : "loss of ") + (source.nodes() == 1 ? "a broker" : "a cluster");
            System.out.printf("%4d s, round %d: %s, fault %s: ", (System.nanoTime() - start) / 1_000_000_000, round + 1,
                    kind, fault);
            System.out.println(runRound(round, planned, fault));
            counts.merge(kind, 1, Integer::sum);
            counts.merge(fault.name(), 1, Integer::sum);
        }
        System.out.println("Passed: " + counts);
    }

    private int nodesOf(int round) {
        boolean cluster = clusterEvery > 0 && round < rounds + switches && (round + 1) % clusterEvery == 0;
        return cluster ? StandbySite.MAX_NODES : 1;
    }

    private void connectSites() {
        for (int node = 0; node < paths.size(); node++) {
            paths.get(node).forwardTo(source.standbyPort(node));
        }
    }

    private void configureOtherSite(int nodes) throws IOException {
        standby.configure(nodes, paths.stream().limit(source.nodes()).map(TcpProxy::port).toList(), settings, "");
    }

    private void startStandby(int round) throws IOException {
        connectSites();
        configureOtherSite(nodesOf(round + 1));
        if (round == 0) {
            standby.startStandby();
        } else {
            standby.startFirstNode();
        }
    }

    /** Starts the lost site as before its loss. It must fence itself as soon as it can reach its successor. */
    private String returnLostSite(RememberedStateWorkload remembered) throws Exception {
        boolean cutOff = random.nextBoolean();
        configureOtherSite(standby.nodes());
        if (cutOff) {
            paths.forEach(path -> path.forwardTo(0));
            standby.startBrokers();
            standby.awaitServing();
            remembered.verifyRefused(standby, source);
            Connection client = standby.connect();
            connectSites();
            standby.await("the site closes its client", () -> !client.isOpen());
        } else {
            connectSites();
            standby.startBrokers();
        }
        standby.awaitSuperseded();
        standby.awaitStoredFence();
        standby.kill();
        return cutOff ? ", returned while cut off" : ", returned";
    }

    private String runRound(int round, boolean planned, Fault fault) throws Exception {
        StandbyWorkload load = new StandbyWorkload(round);
        load.start(source);
        RememberedStateWorkload remembered = new RememberedStateWorkload(round, peer);
        remembered.start(source);
        if (fault == Fault.DELAY) {
            Duration delay = Duration.ofMillis(random.nextInt(5, 25));
            paths.forEach(path -> path.delay(delay));
        }
        standby.awaitCopyOf(source);
        Thread.sleep(random.nextInt(600));
        inject(fault);
        Thread.sleep(random.nextInt(600));
        load.requireRunning();
        remembered.requireRunning();

        long point = planned ? switchAsPlanned(fault) : destroySource();
        load.awaitEnd();
        paths.forEach(path -> path.delay(Duration.ZERO));
        StandbySite former = source;
        source = standby;
        standby = former;
        source.startBrokers();
        source.awaitServing();
        String outcome = load.verify(source, point) + ", " + remembered.verify(source, point);
        boolean returns = !planned && random.nextInt(3) > 0;
        outcome += returns ? returnLostSite(remembered) : "";
        standby.deleteData(planned || returns);
        if (round + 1 < rounds + switches) {
            startStandby(round + 1);
        }
        return outcome;
    }

    private void inject(Fault fault) throws IOException, InterruptedException {
        switch (fault) {
            case NONE, DELAY -> {}
            case RESET -> {
                long bytes = random.nextLong(1, 300_000); // usually in the middle of a transfer
                paths.forEach(path -> path.resetAfter(bytes));
                Thread.sleep(600);
                paths.forEach(path -> path.resetAfter(Long.MAX_VALUE));
            }
            case PARTITION -> {
                int directions = random.nextInt(1, 4);
                paths.forEach(path -> path.partition((directions & 1) != 0, (directions & 2) != 0));
                Thread.sleep(600);
            }
            case RESTARTED_STANDBY -> {
                standby.kill();
                standby.startStandby();
                standby.awaitCopyOf(source);
            }
            case KILLED_STANDBY -> standby.kill();
        }
    }

    /** Returns the later of the recovery points that the two sites have reported. */
    private long destroySource() throws IOException {
        long reported = source.recoveryPointMillis();
        source.kill();
        paths.forEach(TcpProxy::reset);
        paths.forEach(path -> path.partition(false, false));
        String output = standby.promote(Consent.ACCEPT_LOSS);
        return Math.max(reported, INSTANT.matcher(output).results().map(each -> Instant.parse(each.group())).findFirst()
                .orElseThrow().toEpochMilli());
    }

    private long switchAsPlanned(Fault fault) throws IOException, InterruptedException {
        source.fence(fault == Fault.PARTITION);
        paths.forEach(path -> path.partition(false, false));
        standby.promote(Consent.LOSSLESS);
        source.awaitStoredFence();
        source.kill();
        return Long.MAX_VALUE;
    }
}
