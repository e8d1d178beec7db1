package io.sluicemq.hostile.large;

import io.sluicemq.hostile.HostedBroker;
import io.sluicemq.hostile.large.Conversation.Protocol;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Checks that large messages do not reduce the throughput of small ones on the same or another connection. */
@Command(name = "large-messages", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Measure the throughput and latency of small messages on a broker with a small heap, alone and"
                + " while large messages are transferred on the same or another connection.",
        footer = {"", "Exit code: 0 if throughput was maintained, 1 if not, 2 for a usage error."})
public final class LargeMessages implements Callable<Integer> {

    private static final double LEAST = 0.9;
    private static final int MIB = 1 << 20;

    @Option(names = "--heap", defaultValue = "256m", description = "The broker's -Xmx (default: ${DEFAULT-VALUE}).")
    private String heap;

    @Option(names = "--mib", defaultValue = "100",
            description = "Size of a large message in MiB (default: ${DEFAULT-VALUE}).")
    private int mib;

    @Option(names = "--rate", defaultValue = "1000",
            description = "Small messages per second (default: ${DEFAULT-VALUE}).")
    private int rate;

    @Option(names = "--rounds", defaultValue = "5",
            description = "Number of measurement rounds (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--seconds", defaultValue = "2",
            description = "Minimum duration of each measurement (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(names = "--jvm", description = "Additional broker JVM flag, such as -XX:+UseSerialGC.")
    private List<String> flags = List.of();

    private final PrintStream output;

    public LargeMessages(PrintStream output) {
        this.output = output;
    }

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new LargeMessages(System.out)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        boolean right = true;
        for (Protocol protocol : Protocol.values()) {
            for (boolean durable : new boolean[] {false, true}) {
                for (boolean shared : new boolean[] {true, false}) {
                    right &= measure(protocol, durable, shared);
                }
            }
        }
        output.println(right ? "Passed: throughput was maintained." : "Failed: small-message throughput dropped.");
        return right ? 0 : 1;
    }

    private HostedBroker start(Path data) throws IOException {
        List<String> all = new ArrayList<>(flags);
        all.addAll(List.of("-Xmx" + heap, "-Dhosted.data=" + data));
        return HostedBroker.start(all.toArray(String[]::new));
    }

    private boolean measure(Protocol protocol, boolean durable, boolean shared) throws Exception {
        Path data = Files.createTempDirectory("large-messages-");
        try (HostedBroker broker = start(data);
                Conversation first = protocol.open(broker.port());
                Conversation second = shared ? first : protocol.open(broker.port());
                SmallMessages small = new SmallMessages(rate)) {
            small.open(first);
            second.openLarge();
            first.begin();
            if (second != first) {
                second.begin();
            }
            small.begin();
            Figures alone = new Figures();
            Figures in = new Figures();
            Figures out = new Figures();
            round(small, second, durable, new Figures(), new Figures(), new Figures()); // warm-up
            int passed = 0;
            for (int i = 0; i < rounds; i++) {
                passed += round(small, second, durable, alone, in, out);
            }
            return report(
                    "%s, %s, on %s".formatted(
                            protocol, durable ? "durable" : "transient",
                            shared ? "the same connection" : "another connection"),
                    passed, alone, in, out);
        } finally {
            delete(data);
        }
    }

    /** Measures without and then with large messages, and returns the number of large messages transferred. */
    private int round(SmallMessages small, Conversation large, boolean durable, Figures alone, Figures in, Figures out)
            throws IOException, InterruptedException {
        small.nextStretch();
        Thread.sleep(seconds * 1_000L);
        alone.beginRound();
        alone.add(small.nextStretch());
        in.beginRound();
        out.beginRound();
        int passed = 0;
        long start = System.nanoTime();
        do {
            small.nextStretch();
            large.sendLarge(mib * MIB, durable);
            in.add(small.nextStretch());
            large.receiveLarge(mib * MIB);
            out.add(small.nextStretch());
            passed++;
        } while (System.nanoTime() - start < seconds * 1_000_000_000L);
        return passed;
    }

    private boolean report(String what, int passed, Figures alone, Figures in, Figures out) {
        output.printf("%s: %d large messages, %.0f MiB/s in, %.0f MiB/s out%n", what, passed,
                passed * mib / in.seconds(), passed * mib / out.seconds());
        print("alone", alone, alone);
        print("during publish", in, alone);
        print("during delivery", out, alone);
        return in.rate() >= LEAST * alone.rate() && out.rate() >= LEAST * alone.rate();
    }

    private void print(String when, Figures figures, Figures alone) {
        output.printf("  %-18s %,7.0f msg/s: %.2f (%s); latency p50 %.1f ms, p99 %.1f ms, max %.1f ms%n",
                when,
                figures.rate(), figures.rate() / alone.rate(), figures.ratios(alone), figures.lateMillis(0.5),
                figures.lateMillis(0.99), figures.lateMillis(1));
    }

    private static void delete(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }
}
