package io.sluicemq.bench;

import io.sluicemq.cli.OneLineErrors;
import io.sluicemq.cli.bench.BenchFailure;
import io.sluicemq.cli.bench.ProcessProbe;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * {@code test/run deep-backlog}: fills a broker, kills it with SIGKILL, restarts it and drains it.
 *
 * <p>Exit codes: 0 success, 1 verification failed or a threshold was missed, 2 usage error.
 */
@Command(
        name = "deep-backlog",
        sortOptions = false,
        description = {
            "Fill a broker with persistent messages, kill it with SIGKILL, restart and drain",
            "it. Verifies the messages and reports the recovery time and the drain rate."
        },
        footer = {
            "",
            "  deep-backlog                              10 million messages of 100 bytes",
            "  deep-backlog --queues 1000                the same over 1,000 queues",
            "  deep-backlog --idle 0 --tail 256          publish 256 MiB just before the kill",
            "  deep-backlog --ready-within 2 --min-ratio 0.5"
        })
public final class DeepBacklog implements Callable<Integer> {

    private static final int FLOW_PREFETCH = 500;
    private static final int FLOW_ACK_EVERY = 50;
    private static final long LOOK_MILLIS = 5;

    @Spec
    private CommandSpec spec;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(
            names = "--messages",
            paramLabel = "N",
            description = "Number of messages (default: ${DEFAULT-VALUE}).",
            defaultValue = "10000000")
    private long messages;

    @Option(
            names = "--size",
            paramLabel = "BYTES",
            description = "Message body size, at least 16 (default: ${DEFAULT-VALUE}).",
            defaultValue = "100")
    private int size;

    @Option(
            names = "--queues",
            paramLabel = "N",
            description = "Number of durable queues (default: ${DEFAULT-VALUE}).",
            defaultValue = "1")
    private int queues;

    @Option(
            names = "--confirm",
            paramLabel = "N",
            description = "Maximum unconfirmed messages (default: ${DEFAULT-VALUE}).",
            defaultValue = "2000")
    private int window;

    @Option(
            names = "--heap",
            paramLabel = "SIZE",
            description = "Broker heap size, as for -Xmx (default: ${DEFAULT-VALUE}).",
            defaultValue = "1g")
    private String heap;

    @Option(
            names = "--idle",
            paramLabel = "SECONDS",
            description = "Idle time after filling, which allows a checkpoint (default: ${DEFAULT-VALUE}).",
            defaultValue = "30")
    private int idle;

    @Option(
            names = "--tail",
            paramLabel = "MIB",
            description = "Data to publish between the idle time and the kill (default: ${DEFAULT-VALUE}).",
            defaultValue = "0")
    private int tail;

    @Option(
            names = "--flow-seconds",
            paramLabel = "N",
            description = "Duration of the empty-queue baseline, and of its warm-up (default: ${DEFAULT-VALUE}).",
            defaultValue = "10")
    private int flowSeconds;

    @Option(
            names = "--serve-option",
            paramLabel = "OPTION",
            description = "Extra argument for sluicemq serve. Repeatable.")
    private List<String> serveOptions = new ArrayList<>();

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = "Parent of the data directory (default: the system temporary directory).",
            defaultValue = "${sys:java.io.tmpdir}")
    private Path folder;

    @Option(
            names = "--ready-within",
            paramLabel = "SECONDS",
            description = "Fail if recovery takes longer (default: no limit).")
    private Double readyWithin;

    @Option(
            names = "--min-ratio",
            paramLabel = "X",
            description = "Fail if the drain rate is below X times the baseline (default: no limit).")
    private Double leastRatio;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DeepBacklog())
                .setParameterExceptionHandler(new OneLineErrors())
                .execute(arguments));
    }

    /** @param seconds the startup time */
    private record Started(Process process, Peer.Running running, double seconds) {}

    @Override
    public Integer call() throws InterruptedException, IOException {
        check();
        Path checkout = Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath();
        try (Sandbox sandbox = new Sandbox(folder)) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close, "deep-backlog-interrupt"));
            SluiceMqPeer peer = new SluiceMqPeer(checkout);
            peer.prepare(sandbox);
            return run(sandbox, peer);
        } catch (PeerFailure | BenchFailure e) {
            PrintWriter err = spec.commandLine().getErr();
            err.println(spec.name() + ": " + e.getMessage());
            err.flush();
            return CommandLine.ExitCode.SOFTWARE;
        }
    }

    private void check() throws IOException {
        if (messages < 1 || size < 16 || queues < 1 || window < 1 || idle < 0 || tail < 0 || flowSeconds < 1) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--messages, --queues, --confirm and --flow-seconds must be 1 or more, --size 16 or more,"
                            + " --idle and --tail 0 or more");
        }
        if (!Files.isDirectory(folder) || Machine.isMemory(folder)) {
            throw new ParameterException(spec.commandLine(), "--dir " + folder + " is not a directory on a disk");
        }
    }

    private int run(Sandbox sandbox, SluiceMqPeer peer) throws PeerFailure, BenchFailure, InterruptedException,
            IOException {
        int port = Sandbox.freePort();
        Path data = sandbox.folder().resolve("data");
        Backlog backlog = new Backlog(port, queues, size, window);
        say(peer.details().replace(Peer.HEAP, "-Xmx" + heap));
        say(Machine.description());
        say(Machine.disk(folder));
        Started first = start(sandbox, peer, port, data);
        say(String.format(Locale.ROOT, "started with an empty data directory in %.2f s", first.seconds()));

        Measurement flow = flow(sandbox, first.running());
        say(String.format(
                Locale.ROOT,
                "baseline with empty queues: %,.0f/s, %.2f µs CPU per message, p99 %.2f ms",
                flow.consumedPerSecond(),
                flow.brokerCpuMicros(),
                flow.p99Millis()));

        ProcessProbe probe = new ProcessProbe(first.running().pids());
        LongConsumer progress = count -> say(state(count, data, probe));
        backlog.declare();
        OptionalLong heapBefore = LiveHeap.bytes(first.process().pid(), sandbox.folder());
        say("publishing " + String.format(Locale.ROOT, "%,d", messages) + " messages of " + size + " bytes");
        tell("published", backlog.fill(0, messages, progress));
        say(state(messages, data, probe));
        OptionalLong heapAfter = LiveHeap.bytes(first.process().pid(), sandbox.folder());
        if (heapBefore.isPresent() && heapAfter.isPresent()) {
            say(String.format(
                    Locale.ROOT,
                    "live heap: %,d MiB, %.1f additional bytes per message",
                    DiskUse.mebibytes(heapAfter.getAsLong()),
                    (heapAfter.getAsLong() - heapBefore.getAsLong()) / (double) messages));
        }
        TimeUnit.SECONDS.sleep(idle);
        long more = tail * 1024L * 1024 / size;
        if (more > 0) {
            tell("published right before the kill", backlog.fill(messages, messages + more, progress));
        }
        first.process().destroyForcibly().waitFor();

        Started second = start(sandbox, peer, port, data);
        say(String.format(
                Locale.ROOT,
                "killed, and ready again in %.2f s (%.2f s with an empty data directory)",
                second.seconds(),
                first.seconds()));
        ProcessProbe again = new ProcessProbe(second.running().pids());
        say(state(backlog.depth(), data, again));
        Backlog.Pace drain = backlog.drain(messages + more, count -> say(state(count, data, again)));
        tell("drained and verified", drain);
        double ratio = drain.perSecond() / flow.consumedPerSecond();
        say(String.format(
                Locale.ROOT, "drain: %.2f × the baseline; data directory %,d MiB",
                ratio,
                DiskUse.mebibytes(DiskUse.bytes(data))));
        return verdict(second.seconds(), ratio);
    }

    private int verdict(double readySeconds, double ratio) throws PeerFailure {
        if (readyWithin != null && readySeconds > readyWithin) {
            throw new PeerFailure("recovery took " + readySeconds + " s; the limit is " + readyWithin);
        }
        if (leastRatio != null && ratio < leastRatio) {
            throw new PeerFailure("drain rate is " + ratio + " times the baseline; the minimum is " + leastRatio);
        }
        return CommandLine.ExitCode.OK;
    }

    /** Measures the time from process start to the first successful login. */
    private Started start(Sandbox sandbox, SluiceMqPeer peer, int port, Path data)
            throws PeerFailure, InterruptedException {
        long begun = System.nanoTime();
        Process process = peer.launch(sandbox, port, data, "-Xmx" + heap, serveOptions);
        sandbox.awaitReady(
                peer.name(), process, SluiceMqPeer.RECOVERY_LIMIT, LOOK_MILLIS, () -> Peer.acceptsClients(port));
        double seconds = (System.nanoTime() - begun) / 1e9;
        return new Started(process, new Peer.Running(port, Sandbox.family(process)), seconds);
    }

    private Measurement flow(Sandbox sandbox, Peer.Running running) throws PeerFailure, InterruptedException {
        Timing timing = new Timing(flowSeconds, flowSeconds);
        List<String> options = List.of(
                "--persistent",
                "--durable",
                "--size",
                Integer.toString(size),
                "--queues",
                Integer.toString(queues),
                "--consumers",
                "1",
                "--confirm",
                Integer.toString(window),
                "--prefetch",
                Integer.toString(FLOW_PREFETCH),
                "--ack-every",
                Integer.toString(FLOW_ACK_EVERY));
        Measurement flow = LoadTool.result(sandbox, LoadTool.begin(sandbox, running, options, timing), timing);
        if (flow.problem() != null) {
            throw new PeerFailure("the load failed: " + flow.problem());
        }
        return flow;
    }

    /** Formats a progress line, tolerating a broker that has exited. */
    private static String state(long count, Path data, ProcessProbe probe) {
        String line = String.format(Locale.ROOT, "  %,13d messages", count);
        try {
            line += String.format(Locale.ROOT, "   data directory %,6d MiB", DiskUse.mebibytes(DiskUse.bytes(data)));
            line += String.format(
                    Locale.ROOT, "   resident %,6d MiB", DiskUse.mebibytes(probe.read().rssBytes()));
        } catch (PeerFailure | BenchFailure gone) {
            return line + "   (" + gone.getMessage() + ")";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return line;
    }

    private void tell(String what, Backlog.Pace pace) {
        say(String.format(
                Locale.ROOT,
                "%s %,d in %.1f s: %,.0f/s, in the slowest 5 s %,.0f/s",
                what,
                pace.messages(),
                pace.seconds(),
                pace.perSecond(),
                pace.slowestPerSecond()));
    }

    private void say(String line) {
        PrintWriter out = spec.commandLine().getOut();
        out.println(line);
        out.flush();
    }
}
