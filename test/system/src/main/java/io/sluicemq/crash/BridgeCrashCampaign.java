package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TcpProxy;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.json.JsonMapper;

/** Verifies that bridges and federations transfer each message exactly once across network failures and crashes. */
@Command(name = "link-crash", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Cuts the links between two loaded brokers, kills either side, and accounts for every message.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class BridgeCrashCampaign implements Callable<Integer> {

    /** Small segments cause checkpoints and compaction; the address limit bounds the backlog of a round. */
    private static final String COMMON_CONFIG = """
            io-threads: 2
            storage: {segment-size: 1MiB}
            address-settings: [{match: "linked.#", max-size-messages: 100, address-full-policy: block}]
            """;

    private static final String LINK_CONFIG = """
            bridges:
              - {name: static, queues: [linked.static], forward: always, KEYS}
              - {name: on-demand, queues: [linked.on-demand], duplex: true, KEYS}
            federations:
              - {name: federation, queues: ["linked.federation.#"], duplex: true, KEYS}
            """;

    private enum Failure {
        CUT,
        HALF_OPEN,
        KILL_A,
        KILL_B,
        KILL_BOTH
    }

    /** Each cycle of rounds has these failures; all but the first cycle are shuffled. */
    private static final List<Failure> CYCLE = List.of(
            Failure.CUT, Failure.HALF_OPEN, Failure.KILL_A, Failure.KILL_B, Failure.KILL_BOTH,
            Failure.CUT, Failure.HALF_OPEN, Failure.CUT, Failure.HALF_OPEN, Failure.CUT);

    @Option(names = "--rounds", defaultValue = "200", description = "Number of failures (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--seed", description = "Random seed (default: random, and printed).")
    private long seed = System.nanoTime();

    @Option(names = "--timeout", defaultValue = "60",
            description = "Seconds for the links to recover or drain (default: ${DEFAULT-VALUE}).")
    private int timeoutSeconds;

    @Option(names = "--entry-keys", defaultValue = "",
            description = "Extra YAML keys for each link. 'in-doubt-timeout: 1ms' demonstrates duplicates.")
    private String entryKeys;

    private final PrintStream out;
    private final CrashReport report = new CrashReport();
    private final BridgeReceiptLedger ledger = new BridgeReceiptLedger(report);

    BridgeCrashCampaign(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new BridgeCrashCampaign(System.out)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Path dir = Files.createTempDirectory("sluicemq-link-crash-");
        out.println("Running in " + dir + "; to repeat: test/run link-crash --rounds " + rounds + " --seed " + seed);
        try (TcpProxy proxy = TcpProxy.to(0);
                Node a = new Node(dir.resolve("a"), COMMON_CONFIG + links(proxy.port()));
                Node b = new Node(dir.resolve("b"), COMMON_CONFIG)) {
            run(proxy, a, b, new Random(seed));
            report.count("link writes lost or delayed", proxy.withheldWrites());
        }
        report.print(out);
        if (report.faultCount() > 0) {
            out.println("The data directories and logs are in " + dir);
            return 1;
        }
        out.println(rounds + " rounds: 0 lost, 0 duplicated.");
        FileTrees.delete(dir);
        return 0;
    }

    private String links(int port) {
        return LINK_CONFIG.replace("KEYS", "urls: ['amqp://127.0.0.1:" + port
                + "'], user: guest, password: guest, max-retry-interval: 100ms, " + entryKeys);
    }

    private void run(TcpProxy proxy, Node a, Node b, Random random) throws Exception {
        a.declareQueues();
        b.declareQueues();
        proxy.forwardTo(b.port());
        List<Failure> cycle = new ArrayList<>(CYCLE);
        long start = System.nanoTime();
        for (int round = 1; round <= rounds && report.faultCount() == 0; round++) {
            BridgeCrashWorkload workload = new BridgeCrashWorkload(ledger, report);
            try {
                workload.startConsumers(a.port(), b.port(), random);
                workload.startProducers(a.port(), b.port(), random);
                if (!await(() -> workload.notForwarding().isEmpty())) {
                    report.fault("round " + round + ": nothing was forwarded for " + workload.notForwarding());
                }
                Thread.sleep(random.nextInt(200));
                workload.expectDisconnect();
                inject(cycle.get((round - 1) % cycle.size()), proxy, a, b, random);
            } finally {
                workload.stop();
            }
            // Only the final check needs the HTTP API, which slows a start.
            a.ensureRunning(round == rounds);
            b.ensureRunning(round == rounds);
            proxy.forwardTo(b.port());
            if (round % cycle.size() == 0) {
                Collections.shuffle(cycle, random);
                ledger.collect(a.port());
                ledger.collect(b.port());
                out.println("round " + round + " after " + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start)
                        + " s");
            }
        }
        if (report.faultCount() == 0) {
            drain(a, b, random);
        }
    }

    private void inject(Failure failure, TcpProxy proxy, Node a, Node b, Random random) throws Exception {
        report.count("rounds with " + failure);
        // Stalling one direction loses the transfers of some links and the acknowledgements of the others.
        int stall = random.nextInt(3);
        proxy.stall(stall == 1 || failure == Failure.HALF_OPEN, stall == 2);
        Thread.sleep(random.nextInt(60));
        if (failure == Failure.HALF_OPEN) {
            Runnable deliverLate = proxy.disconnectClients();
            Thread.sleep(100L + random.nextInt(200));
            deliverLate.run();
            return;
        }
        proxy.forwardTo(0);
        if (failure == Failure.KILL_A || failure == Failure.KILL_BOTH) {
            a.process.kill();
        }
        if (failure == Failure.KILL_B || failure == Failure.KILL_BOTH) {
            b.process.kill();
        }
        proxy.disconnect();
        // The local consumers now get any in-doubt message that is wrongly made ready.
        Thread.sleep(random.nextInt(150));
        if (failure == Failure.CUT && random.nextBoolean()) {
            proxy.forwardTo(b.port());
            Thread.sleep(random.nextInt(150));
            proxy.disconnect();
            report.count("second cuts during reconnection");
        }
    }

    private void drain(Node a, Node b, Random random) throws Exception {
        BridgeCrashWorkload workload = new BridgeCrashWorkload(ledger, report);
        try {
            workload.startConsumers(a.port(), b.port(), random);
            boolean drained = await(() -> {
                boolean empty = a.messages() + b.messages() == 0;
                ledger.collect(a.port());
                ledger.collect(b.port());
                return empty && ledger.missing().isEmpty();
            });
            if (!drained) {
                report.fault("the run ended with " + a.messages() + " messages on A and " + b.messages() + " on B");
                ledger.missing().stream().forEach(id -> report.fault("message " + id + " was lost or stranded"));
            }
        } finally {
            workload.stop();
        }
    }

    private boolean await(Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
        while (!condition.call()) {
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            Thread.sleep(25);
        }
        return true;
    }

    /** A data directory and the broker process that currently uses it. */
    private final class Node implements AutoCloseable {
        private final Path dir;
        private BrokerProcess process;

        Node(Path dir, String config) throws Exception {
            this.dir = Files.createDirectory(dir);
            Files.writeString(dir.resolve("config.yaml"), config);
            process = start(false);
        }

        private BrokerProcess start(boolean http) throws Exception {
            return BrokerProcess.serve(dir.resolve("log"),
                    "--config", dir.resolve("config.yaml").toString(),
                    "--data", dir.resolve("data").toString(),
                    "--set", "http.enabled=" + http,
                    "--set", "http.port=0");
        }

        void declareQueues() throws IOException, TimeoutException {
            try (Connection connection = CrashLoadClient.connect(port())) {
                Channel channel = connection.createChannel();
                channel.queueDeclare(BridgeReceiptLedger.QUEUE, true, false, false, null);
                for (String queue : BridgeCrashWorkload.QUEUES) {
                    channel.queueDeclare(queue, true, false, false, null);
                }
            }
        }

        void ensureRunning(boolean http) throws Exception {
            if (http || !process.isAlive()) {
                process.kill();
                process = start(http);
            }
        }

        int port() {
            return process.port();
        }

        /** Returns the ready, unacknowledged and in-doubt messages of the linked queues. */
        long messages() throws IOException {
            long sum = 0;
            for (String queue : BridgeCrashWorkload.QUEUES) {
                String json = process.httpGet("/api/queues/%2F/" + queue);
                sum += JsonMapper.shared().readTree(json).required("messages").asLong();
            }
            return sum;
        }

        @Override
        public void close() {
            process.close();
            process.log().stream()
                    .filter(line -> line.contains(" ERROR "))
                    .forEach(line -> report.fault("broker " + dir.getFileName() + " logged: " + line));
        }
    }
}
