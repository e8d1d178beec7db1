package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.harness.BrokerExitedException;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Repeatedly kills a broker under load, restarts it on the same data directory and verifies durability. Some rounds
 * kill it during startup or stop it gracefully. The campaign ends at the first restart with a fault.
 */
@Command(name = "crash", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Repeatedly kills a broker under load and verifies durability after each restart.",
        footer = {"",
            "The seed determines the clients' actions and the kill times, but not thread",
            "interleaving, so it does not reproduce a failure exactly.",
            "",
            "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class CrashCampaign implements Callable<Integer> {

    private static final int MIN_LOAD_MILLIS = 300;
    private static final int QUICK_MILLIS = 150;
    private static final int BACKLOG_LIMIT = 2_000;
    private static final int QUICK_BACKLOG_LIMIT = 200;
    private static final Pattern TRUNCATION = Pattern.compile("\\b(torn|truncated)\\b", Pattern.CASE_INSENSITIVE);

    enum Sync {
        ALWAYS, INTERVAL, OS
    }

    @Spec
    private CommandSpec spec;

    @Option(names = "--rounds", defaultValue = "50",
            description = "Number of kills or stops (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--seed",
            description = "Seed for client actions and kill times (default: random, and printed).")
    private Long seed;

    @Option(names = "--sync",
            description = "The broker's storage.sync: ${COMPLETION-CANDIDATES} (default: its own default).")
    private Sync sync;

    @Option(names = "--config", paramLabel = "FILE", description = "A configuration for the broker, instead of --sync.")
    private Path config;

    @Option(names = "--max-load-millis", defaultValue = "3000", paramLabel = "MILLIS",
            description = "Maximum load duration before a kill (default: ${DEFAULT-VALUE}).")
    private int maxLoadMillis;

    @Option(names = "--dir", paramLabel = "DIR",
            description = "New or empty directory for data and logs, deleted on success (default: temporary).")
    private Path dir;

    @Option(names = "--copy", description = "Copy the data directory before each restart, for inspection.")
    private boolean copy;

    @Option(names = "--quick",
            description = "Minimize the time per round: 1 MiB segments, short queues, only kills, and at most "
                    + QUICK_MILLIS + " ms of load after the first confirm and commit.")
    private boolean quick;

    private final PrintStream out;
    private final CrashReport findings = new CrashReport();
    private final DurabilityChecker ledger = new DurabilityChecker(findings);
    private final TopologyChangeClient topology = new TopologyChangeClient(findings);
    private final RotatingBacklog backlog = new RotatingBacklog();
    private final StreamLedger stream = new StreamLedger();
    private List<CrashLoadClient> clients = List.of();
    private long endedAt;
    private boolean endedGracefully;
    private int starts;

    public CrashCampaign(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) {
        System.exit(commandLine(System.out).execute(arguments));
    }

    static CommandLine commandLine(PrintStream out) {
        return new CommandLine(new CrashCampaign(out)).setCaseInsensitiveEnumValuesAllowed(true);
    }

    private List<CrashLoadClient> clients(int backlogLimit) {
        return List.of(
                new ConfirmingProducer(1, backlogLimit, ledger, findings),
                new ConfirmingProducer(2, backlogLimit, ledger, findings),
                new TransactedProducer(3, backlogLimit, ledger, findings),
                new AckingConsumer("direct-0", ledger, findings),
                new AckingConsumer("direct-0", ledger, findings),
                new AckingConsumer("direct-1", ledger, findings),
                new AckingConsumer("spread-0", ledger, findings),
                new AckingConsumer("spread-1", ledger, findings),
                new AckingConsumer("moved-0", ledger, findings),
                new TransactedMover(4, "direct-2", backlogLimit, ledger, findings),
                new TransactedMover(5, "spread-2", backlogLimit, ledger, findings),
                new TransactedMover(6, "moved-1", backlogLimit, ledger, findings),
                backlog,
                stream, stream, // two connections, so that the orders of the stream and the journal differ
                topology);
    }

    @Override
    public Integer call() throws IOException, InterruptedException, TimeoutException {
        checkOptions();
        clients = clients(quick ? QUICK_BACKLOG_LIMIT : BACKLOG_LIMIT);
        long chosen = seed == null ? System.nanoTime() : seed;
        Path workDir = dir == null ? Files.createTempDirectory("sluicemq-crash-") : Files.createDirectories(dir);
        String repeat =
                "test/run crash --rounds " + rounds + " --seed " + chosen + " --max-load-millis " + maxLoadMillis
                        + (quick ? " --quick" : "")
                        + (sync == null ? "" : " --sync " + sync.name().toLowerCase(Locale.ROOT))
                        + (config == null ? "" : " --config " + config);
        out.println("Running in " + workDir + "; to repeat: " + repeat);
        BrokerJvm.command(); // creates the AOT cache
        long startNanos = System.nanoTime();
        runRounds(workDir, new Random(chosen));
        findings.count("milliseconds per round", (System.nanoTime() - startNanos) / 1_000_000 / rounds);
        findings.count("messages sent to queues", ledger.copies());
        findings.print(out);
        if (findings.faultCount() == 0) {
            out.println("No confirmed message was lost and no settled message reappeared.");
            FileTrees.delete(workDir);
            return 0;
        }
        out.println(findings.faultCount() + " faults; the data directory and broker logs are in " + workDir);
        out.println("repeat with " + repeat);
        return 1;
    }

    private void checkOptions() throws IOException {
        if (rounds < 1 || maxLoadMillis < MIN_LOAD_MILLIS) {
            throw usageError("--rounds must be 1 or more, --max-load-millis " + MIN_LOAD_MILLIS + " or more");
        }
        if (config != null && sync != null) {
            throw usageError("--config and --sync exclude each other");
        }
        if (dir != null && Files.exists(dir)) {
            try (Stream<Path> files = Files.list(dir)) {
                if (files.findAny().isPresent()) {
                    throw usageError("--dir " + dir + " is not empty");
                }
            }
        }
    }

    private ParameterException usageError(String text) {
        return new ParameterException(spec.commandLine(), text);
    }

    private void runRounds(Path workDir, Random random) throws IOException, InterruptedException, TimeoutException {
        String[] options = options(workDir);
        for (int round = 1; round <= rounds + 1 && findings.faultCount() == 0; round++) {
            boolean afterGracefulStop = round > 1 && endedGracefully;
            if (round > 1 && random.nextInt(quick ? 16 : 4) == 0) {
                afterGracefulStop = false;
                ProcessBuilder starting = new ProcessBuilder(BrokerProcess.serveCommand(options));
                try (ChildJvm killed = ChildJvm.start(starting, log(workDir))) {
                    killed.awaitExit(Duration.ofMillis(random.nextInt(quick ? 600 : 1_500)));
                }
                inspectLog(workDir, false);
                findings.count("brokers killed while they started");
            }
            try (BrokerProcess broker = BrokerProcess.serve(log(workDir), options)) {
                begin(broker, round);
                if (findings.faultCount() == 0) {
                    end(broker, round, random);
                }
            } catch (BrokerExitedException e) {
                findings.fault("restart " + (round - 1) + ": " + e.getMessage());
            }
            inspectLog(workDir, afterGracefulStop);
            countCoverage(workDir.resolve("data/log"));
            if (copy && round <= rounds && findings.faultCount() == 0) {
                FileTrees.delete(workDir.resolve("crashed"));
                copy(workDir.resolve("data"), workDir.resolve("crashed"));
            }
        }
    }

    private String[] options(Path workDir) throws IOException {
        List<String> options = new ArrayList<>(List.of("--data", workDir.resolve("data").toString()));
        if (quick) {
            InProcessBroker.writeUsersFile(workDir.resolve("data"));
            options.addAll(List.of("--set", "anonymous-login=true"));
        }
        if (quick || config == null) {
            // A round is too short to free and recycle segments of the default size.
            options.addAll(List.of("--set", "storage.segment-size=1MiB"));
        }
        Path file = config;
        if (sync != null) {
            file = Files.writeString(workDir.resolve("broker.yaml"),
                    "storage:\n  sync: " + sync.name().toLowerCase(Locale.ROOT) + "\n");
        }
        if (file != null) {
            options.addAll(List.of("--config", file.toString()));
        }
        return options.toArray(String[]::new);
    }

    private Path log(Path workDir) {
        return workDir.resolve("broker-" + ++starts + ".log");
    }

    /** Declares the queues in the first round; verifies the recovered state in later ones. */
    private void begin(BrokerProcess broker, int round)
            throws IOException, InterruptedException, TimeoutException {
        try (Connection connection = CrashLoadClient.connect(broker.port())) {
            if (round == 1) {
                try (Channel channel = connection.createChannel()) {
                    WorkloadQueues.declare(channel);
                }
                RotatingBacklog.fill(connection);
                return;
            }
            ledger.audit(QueueContentReader.read(connection, findings), endedAt, endedGracefully);
            topology.audit(connection);
            if (round > rounds) {
                backlog.rotate(connection, RotatingBacklog.LENGTH);
                stream.exchange(connection, new Random(round), () -> false);
                findings.count("stream offsets verified", stream.offsets());
            }
        }
        out.printf("restart %d: ready in %,d ms%n", round - 1, broker.startMillis());
    }

    private void end(BrokerProcess broker, int round, Random random) throws IOException, InterruptedException {
        long millis = quick
                ? random.nextInt(QUICK_MILLIS + 1)
                : MIN_LOAD_MILLIS + random.nextInt(maxLoadMillis - MIN_LOAD_MILLIS + 1);
        boolean graceful = round > rounds || (!quick && random.nextInt(6) == 0);
        CountDownLatch confirmed = findings.next("confirmed");
        CountDownLatch committed = findings.next("transactions committed");
        // The last start only verifies.
        CrashWorkload load =
                CrashWorkload.start(round > rounds ? List.of() : clients, broker.port(), new Random(random.nextLong()),
                        findings);
        if (round <= rounds) {
            if (quick && !(confirmed.await(TestDeadline.SECONDS, TimeUnit.SECONDS)
                    && committed.await(TestDeadline.SECONDS, TimeUnit.SECONDS))) {
                findings.fault("no publish was confirmed, or no transaction committed, before the deadline");
            }
            load.runFor(millis);
        }
        if (!broker.isAlive()) {
            findings.fault("the broker exited unexpectedly");
        }
        load.expectDisconnect();
        endedAt = System.nanoTime();
        endedGracefully = graceful;
        if (graceful) {
            ledger.stopping();
            int code = broker.stop();
            if (code != 0) {
                findings.fault("the broker exited with code " + code + " after SIGTERM");
            }
            findings.count("brokers stopped gracefully");
        } else {
            broker.kill();
            findings.count("brokers killed under load");
        }
        load.join();
        if (round > rounds) {
            return;
        }
        out.printf("round %d: %s after %,d ms of load%n", round, graceful ? "stopped" : "killed", millis);
    }

    private void countCoverage(Path journal) throws IOException {
        if (!Files.isDirectory(journal)) {
            return; // the broker did not start
        }
        if (RotatingBacklog.isCheckpointedInBlocks(journal)) {
            findings.count("rounds that ended with index blocks in the checkpoint");
        }
        try (Stream<Path> files = Files.list(journal)) {
            for (Path segment : files.filter(file -> file.toString().endsWith(".log")).toList()) {
                try (InputStream in = Files.newInputStream(segment)) {
                    if (DirectoryImage.isRecycled(in.readNBytes(16))) {
                        findings.count("recycled segments at the end of a round");
                    }
                }
            }
        }
    }

    /** No run may log an error, and a graceful stop must not leave a torn journal tail. */
    private void inspectLog(Path workDir, boolean afterAnOrderlyStop) throws IOException {
        for (String line : Files.readAllLines(workDir.resolve("broker-" + starts + ".log"))) {
            if (line.contains(" ERROR ")) {
                findings.fault("in the broker's log: " + line);
            } else if (afterAnOrderlyStop && TRUNCATION.matcher(line).find()) {
                findings.fault("after an orderly stop: " + line);
            }
        }
    }

    public static void copy(Path from, Path to) throws IOException {
        Files.walkFileTree(from, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path each, BasicFileAttributes attributes) throws IOException {
                Files.createDirectories(to.resolve(from.relativize(each)));
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFile(Path each, BasicFileAttributes attributes) throws IOException {
                if (attributes.isRegularFile()) { // a killed broker's socket is nothing to keep
                    Files.copy(each, to.resolve(from.relativize(each)));
                }
                return FileVisitResult.CONTINUE;
            }
        });
    }
}
