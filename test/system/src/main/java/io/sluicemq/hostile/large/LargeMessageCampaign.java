package io.sluicemq.hostile.large;

import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.hostile.large.MixedSizeClient.Protocol;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Checks that a message larger than the heap arrives intact, and that large messages do not slow small ones. */
@Command(name = "large-messages", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Stream a message that is larger than the heap through a crash, a bridge and a cluster. Then"
                + " measure the throughput and latency of small messages, alone and while large messages are"
                + " transferred on the same or another connection.",
        footer = {"",
            "Exit code: 0 if every stream arrived and throughput was maintained, 1 if not, 2 for a usage error."})
public final class LargeMessageCampaign implements Callable<Integer> {

    private static final double MIN_RATE_RATIO = 0.9;
    private static final int MIB = 1 << 20;

    @Option(names = "--stream-mib", defaultValue = "1024",
            description = "Size of a streamed message in MiB, at least 64; 0 skips them (default: ${DEFAULT-VALUE}).")
    private int streamMib;

    @Option(names = "--stream-heap-mib", defaultValue = "128",
            description = "The heap of each broker that a stream passes (default: ${DEFAULT-VALUE}).")
    private int streamHeapMib;

    @Option(names = "--clients", split = ",",
            description = "Streaming clients: ${COMPLETION-CANDIDATES} (default: all).")
    private List<StreamingClient> clients = List.of(StreamingClient.values());

    @Option(names = "--scenarios", split = ",",
            description = "What a stream passes: ${COMPLETION-CANDIDATES} (default: all).")
    private List<StreamingScenario.Kind> scenarios = List.of(StreamingScenario.Kind.values());

    @Option(names = "--heap-mib", defaultValue = "256", description = "The broker's heap (default: ${DEFAULT-VALUE}).")
    private int heapMib;

    @Option(names = "--mib", defaultValue = "100",
            description = "Size of a large message in MiB (default: ${DEFAULT-VALUE}).")
    private int mib;

    @Option(names = "--rate", defaultValue = "1000",
            description = "Small messages per second (default: ${DEFAULT-VALUE}).")
    private int rate;

    @Option(names = "--rounds", defaultValue = "5",
            description = "Number of measurement rounds; 0 skips them (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--seconds", defaultValue = "2",
            description = "Minimum duration of each measurement (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(names = "--jvm", description = "Additional broker JVM flag, such as -XX:+UseSerialGC.")
    private List<String> flags = List.of();

    private final PrintStream output;

    public LargeMessageCampaign(PrintStream output) {
        this.output = output;
    }

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new LargeMessageCampaign(System.out)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        for (StreamingScenario.Kind kind : streamMib > 0 ? scenarios : List.<StreamingScenario.Kind>of()) {
            for (StreamingClient client : clients) {
                stream(kind, client);
            }
        }
        return rounds == 0 || measureAll() ? 0 : 1;
    }

    private void stream(StreamingScenario.Kind kind, StreamingClient client) throws Exception {
        Path directory = Files.createTempDirectory("sluicemq-stream-");
        output.print(kind + ", " + client + ": ");
        long start = System.nanoTime();
        try (var scenario = new StreamingScenario(client, (long) streamMib * MIB, streamHeapMib, directory)) {
            output.printf("received %s once, after %.0f s%n", scenario.run(kind), (System.nanoTime() - start) / 1e9);
        } finally {
            FileTrees.delete(directory);
        }
    }

    private boolean measureAll() throws Exception {
        boolean ok = true;
        for (Protocol protocol : Protocol.values()) {
            for (boolean durable : new boolean[] {false, true}) {
                for (boolean shared : new boolean[] {true, false}) {
                    ok &= measure(protocol, durable, shared);
                }
            }
        }
        output.println(ok ? "Passed: throughput was maintained." : "Failed: small-message throughput dropped.");
        return ok;
    }

    private boolean measure(Protocol protocol, boolean durable, boolean shared) throws Exception {
        try (BrokerProcess broker =
                BrokerProcess.probed(heapMib).jvmOptions(flags.toArray(String[]::new)).temporaryData().start();
                MixedSizeClient first = protocol.open(broker.port());
                MixedSizeClient second = shared ? first : protocol.open(broker.port());
                SmallMessageSender small = new SmallMessageSender(rate)) {
            small.open(first);
            second.openLarge();
            first.begin();
            if (second != first) {
                second.begin();
            }
            small.begin();
            SmallMessageStatistics alone = new SmallMessageStatistics();
            SmallMessageStatistics in = new SmallMessageStatistics();
            SmallMessageStatistics out = new SmallMessageStatistics();
            round(small, second, durable, new SmallMessageStatistics(), new SmallMessageStatistics(),
                    new SmallMessageStatistics()); // warm-up
            int transferred = 0;
            for (int i = 0; i < rounds; i++) {
                transferred += round(small, second, durable, alone, in, out);
            }
            return report(
                    "%s, %s, on %s".formatted(
                            protocol, durable ? "durable" : "transient",
                            shared ? "the same connection" : "another connection"),
                    transferred, alone, in, out);
        }
    }

    /** Measures without and then with large messages, and returns the number of large messages transferred. */
    private int round(SmallMessageSender small, MixedSizeClient large, boolean durable, SmallMessageStatistics alone,
            SmallMessageStatistics in, SmallMessageStatistics out)
            throws IOException, InterruptedException {
        small.nextInterval();
        Thread.sleep(seconds * 1_000L);
        alone.beginRound();
        alone.add(small.nextInterval());
        in.beginRound();
        out.beginRound();
        int transferred = 0;
        long start = System.nanoTime();
        do {
            small.nextInterval();
            large.sendLarge(mib * MIB, durable);
            in.add(small.nextInterval());
            large.receiveLarge(mib * MIB);
            out.add(small.nextInterval());
            transferred++;
        } while (System.nanoTime() - start < seconds * 1_000_000_000L);
        return transferred;
    }

    private boolean report(String scenario, int transferred, SmallMessageStatistics alone, SmallMessageStatistics in,
            SmallMessageStatistics out) {
        output.printf("%s: %d large messages, %.0f MiB/s in, %.0f MiB/s out%n", scenario, transferred,
                transferred * mib / in.seconds(), transferred * mib / out.seconds());
        print("alone", alone, alone);
        print("during publish", in, alone);
        print("during delivery", out, alone);
        return in.rate() >= MIN_RATE_RATIO * alone.rate() && out.rate() >= MIN_RATE_RATIO * alone.rate();
    }

    private void print(String when, SmallMessageStatistics stats, SmallMessageStatistics alone) {
        output.printf("  %-18s %,7.0f msg/s: %.2f (%s); latency p50 %.1f ms, p99 %.1f ms, max %.1f ms%n",
                when,
                stats.rate(), stats.rate() / alone.rate(), stats.ratios(alone), stats.latencyMillis(0.5),
                stats.latencyMillis(0.99), stats.latencyMillis(1));
    }
}
