package io.sluicemq.benchmark;

import io.sluicemq.bench.BenchmarkException;
import io.sluicemq.bench.ProcessUsageReader;
import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.testkit.FreePorts;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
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
            "it. Verifies the messages and reports the recovery time and the drain rate.",
            "A list for --queues or --messages gives a table. Each of its values runs with the",
            "first value of the other option."
        },
        footer = {
            "",
            "  deep-backlog                              10 million messages of 100 bytes",
            "  deep-backlog --queues 1000                the same over 1,000 queues",
            "  deep-backlog --queues 10,1000 --messages 1000000,10000000",
            "  deep-backlog --idle 0 --tail 256          publish 256 MiB just before the kill",
            "  deep-backlog --ready-within 2 --min-ratio 0.5"
        })
public final class DeepBacklogBenchmark implements Callable<Integer> {

    private static final int FLOW_PREFETCH = 500;
    private static final int FLOW_ACK_EVERY = 50;
    private static final int MAX_FLOW_QUEUES = 1_000;
    private static final long POLL_MILLIS = 5;

    @Spec
    private CommandSpec spec;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(
            names = "--messages",
            split = ",",
            paramLabel = "N",
            description = "Number of messages (default: ${DEFAULT-VALUE}).",
            defaultValue = "10000000")
    private List<Long> messageCounts;

    @Option(
            names = "--size",
            paramLabel = "BYTES",
            description = "Message body size, at least 16 (default: ${DEFAULT-VALUE}).",
            defaultValue = "100")
    private int size;

    @Option(
            names = "--queues",
            split = ",",
            paramLabel = "N",
            description = "Number of durable queues (default: ${DEFAULT-VALUE}).",
            defaultValue = "1")
    private List<Integer> queueCounts;

    @Option(
            names = "--confirm",
            paramLabel = "N",
            description = "Maximum unconfirmed messages (default: ${DEFAULT-VALUE}).",
            defaultValue = "2000")
    private int window;

    @Option(
            names = "--heap",
            paramLabel = "SIZE",
            description = "Broker heap size, as for -Xmx (default: the launcher's, up to half of the memory).")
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

    @Option(names = "--scheduled", paramLabel = "SECONDS",
            description = "Schedule the messages for this long after the first publish, which must be after the restart.")
    private int scheduledSeconds;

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
    private Path directory;

    @Option(
            names = "--ready-within",
            paramLabel = "SECONDS",
            description = "Fail if recovery takes longer (default: no limit).")
    private Double readyWithin;

    @Option(
            names = "--min-ratio",
            paramLabel = "X",
            description = "Fail if the drain rate is below X times the baseline (default: no limit).")
    private Double minRatio;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DeepBacklogBenchmark())
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    /** @param seconds the startup time */
    private record Started(Process process, BenchmarkTarget.Instance running, double seconds) {}

    private record Backlog(int queues, long messages) {}

    @Override
    public Integer call() throws InterruptedException, IOException {
        check();
        List<Backlog> byQueues = queueCounts.stream().map(each -> new Backlog(each, messageCounts.getFirst())).toList();
        List<Backlog> byMessages =
                messageCounts.stream().map(each -> new Backlog(queueCounts.getFirst(), each)).toList();
        Map<Backlog, String> rows = new HashMap<>();
        print(MachineInfo.description());
        print(MachineInfo.disk(directory));
        int exitCode = CommandLine.ExitCode.OK;
        for (Backlog backlog : Stream.concat(byQueues.stream(), byMessages.stream()).distinct().toList()) {
            try (ProcessSandbox sandbox = new ProcessSandbox(directory)) {
                Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close, "deep-backlog-interrupt"));
                rows.put(backlog, run(sandbox, backlog.queues(), backlog.messages()));
            } catch (BenchmarkTargetException | BenchmarkException e) {
                PrintWriter err = spec.commandLine().getErr();
                err.println(spec.name() + ": " + e.getMessage());
                err.flush();
                exitCode = CommandLine.ExitCode.SOFTWARE;
            }
        }
        printTable(byQueues, rows);
        printTable(byMessages, rows);
        return exitCode;
    }

    private void printTable(List<Backlog> backlogs, Map<Backlog, String> rows) {
        if (backlogs.size() > 1) {
            print("\n| Queues | Messages | Published/s | Drained/s | Live heap | Resident memory | Restart time |");
            print("|" + " ---: |".repeat(7));
            backlogs.stream().filter(rows::containsKey).map(rows::get).forEach(this::print);
        }
    }

    private void check() throws IOException {
        if (Collections.min(messageCounts) < 1 || size < 16 || Collections.min(queueCounts) < 1 || window < 1
                || idle < 0 || tail < 0 || flowSeconds < 1) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--messages, --queues, --confirm and --flow-seconds must be 1 or more, --size 16 or more,"
                            + " --idle and --tail 0 or more");
        }
        if (!Files.isDirectory(directory) || MachineInfo.isMemory(directory)) {
            throw new ParameterException(spec.commandLine(), "--dir " + directory + " is not a directory on a disk");
        }
    }

    /** Returns a row of the table. */
    private String run(ProcessSandbox sandbox, int queues, long messages)
            throws BenchmarkTargetException, BenchmarkException, InterruptedException {
        SluiceMqTarget peer = new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
        peer.prepare(sandbox);
        int port = FreePorts.next();
        Path data = sandbox.directory().resolve("data");
        BacklogVerifier backlog = new BacklogVerifier(port, queues, size, window);
        print(String.format(Locale.ROOT, "%n%s, %s heap, %,d queues", peer.version(),
                heap == null ? "default" : heap, queues));
        Started first = start(sandbox, peer, port, data);
        print(String.format(Locale.ROOT, "started with an empty data directory in %.2f s", first.seconds()));

        BenchmarkMeasurement flow = flow(sandbox, first.running(), Math.min(queues, MAX_FLOW_QUEUES));
        print(String.format(
                Locale.ROOT,
                "baseline with empty queues: %,.0f/s, %.2f µs CPU per message, p99 %.2f ms",
                flow.consumedPerSecond(),
                flow.brokerCpuMicros(),
                flow.p99Millis()));

        ProcessUsageReader probe = new ProcessUsageReader(first.running().pids());
        LongConsumer progress = count -> print(state(count, data, probe));
        backlog.declare();
        OptionalLong heapBefore = LiveHeapProbe.bytes(first.process().pid(), sandbox.directory());
        long dueAtMillis = scheduledSeconds > 0 ? backlog.scheduleIn(scheduledSeconds) : 0;
        print("publishing " + String.format(Locale.ROOT, "%,d", messages) + " messages of " + size + " bytes");
        BacklogVerifier.Throughput fill = backlog.fill(0, messages, progress);
        long resident = probe.read().rssBytes();
        printResult("published", fill);
        print(state(messages, data, probe));
        OptionalLong heapAfter = LiveHeapProbe.bytes(first.process().pid(), sandbox.directory());
        if (heapBefore.isPresent() && heapAfter.isPresent()) {
            print(String.format(
                    Locale.ROOT,
                    "live heap: %,d MiB, %.1f additional bytes per message",
                    DiskUsageProbe.mebibytes(heapAfter.getAsLong()),
                    (heapAfter.getAsLong() - heapBefore.getAsLong()) / (double) messages));
        }
        TimeUnit.SECONDS.sleep(idle);
        long more = tail * 1024L * 1024 / size;
        if (more > 0) {
            printResult("published right before the kill", backlog.fill(messages, messages + more, progress));
        }
        first.process().destroyForcibly().waitFor();

        Started second = start(sandbox, peer, port, data);
        print(String.format(
                Locale.ROOT,
                "killed, and ready again in %.2f s (%.2f s with an empty data directory)",
                second.seconds(),
                first.seconds()));
        ProcessUsageReader again = new ProcessUsageReader(second.running().pids());
        print(state(backlog.depth(), data, again));
        if (dueAtMillis != 0) {
            long waitMillis = dueAtMillis - System.currentTimeMillis();
            if (waitMillis < 0) {
                throw new BenchmarkTargetException("messages were due before the restart; increase --scheduled");
            }
            Thread.sleep(waitMillis);
        }
        BacklogVerifier.Throughput drain = backlog.drain(messages + more, count -> print(state(count, data, again)));
        printResult("drained and verified", drain);
        double ratio = drain.perSecond() / flow.consumedPerSecond();
        print(String.format(
                Locale.ROOT, "drain: %.2f × the baseline; data directory %,d MiB",
                ratio,
                DiskUsageProbe.mebibytes(DiskUsageProbe.bytes(data))));
        checkThresholds(second.seconds(), ratio);
        String liveHeap = heapAfter.isPresent()
                ? String.format(Locale.ROOT, "%,d MiB", DiskUsageProbe.mebibytes(heapAfter.getAsLong()))
                : "unknown";
        return String.format(Locale.ROOT, "| %,d | %,d | %,.0f | %,.0f | %s | %,d MiB | %.1f s |", queues, messages,
                fill.perSecond(), drain.perSecond(), liveHeap, DiskUsageProbe.mebibytes(resident), second.seconds());
    }

    private void checkThresholds(double readySeconds, double ratio) throws BenchmarkTargetException {
        if (readyWithin != null && readySeconds > readyWithin) {
            throw new BenchmarkTargetException("recovery took " + readySeconds + " s; the limit is " + readyWithin);
        }
        if (minRatio != null && ratio < minRatio) {
            throw new BenchmarkTargetException(
                    "drain rate is " + ratio + " times the baseline; the minimum is " + minRatio);
        }
    }

    /** Measures the time from process start to the first successful login. */
    private Started start(ProcessSandbox sandbox, SluiceMqTarget peer, int port, Path data)
            throws BenchmarkTargetException, InterruptedException {
        long start = System.nanoTime();
        Process process = peer.launch(sandbox, port, data, heap == null ? "" : "-Xmx" + heap, serveOptions);
        sandbox.awaitReady(
                peer.name(), process, SluiceMqTarget.RECOVERY_TIMEOUT, POLL_MILLIS,
                () -> BenchmarkTarget.acceptsClients(port));
        double seconds = (System.nanoTime() - start) / 1e9;
        return new Started(process, new BenchmarkTarget.Instance(port, ProcessSandbox.processTree(process)), seconds);
    }

    private BenchmarkMeasurement flow(ProcessSandbox sandbox, BenchmarkTarget.Instance running, int queues)
            throws BenchmarkTargetException, InterruptedException {
        BenchmarkDuration timing = new BenchmarkDuration(flowSeconds, flowSeconds);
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
        BenchmarkMeasurement flow = LoadGeneratorProcess.result(sandbox,
                LoadGeneratorProcess.begin(sandbox, running, options, timing), timing);
        if (flow.problem() != null) {
            throw new BenchmarkTargetException("the load failed: " + flow.problem());
        }
        return flow;
    }

    /** Formats a progress line, tolerating a broker that has exited. */
    private static String state(long count, Path data, ProcessUsageReader probe) {
        String line = String.format(Locale.ROOT, "  %,13d messages", count);
        try {
            line += String.format(Locale.ROOT, "   data directory %,6d MiB",
                    DiskUsageProbe.mebibytes(DiskUsageProbe.bytes(data)));
            line += String.format(
                    Locale.ROOT, "   resident %,6d MiB", DiskUsageProbe.mebibytes(probe.read().rssBytes()));
        } catch (BenchmarkTargetException | BenchmarkException gone) {
            return line + "   (" + gone.getMessage() + ")";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return line;
    }

    private void printResult(String label, BacklogVerifier.Throughput throughput) {
        print(String.format(
                Locale.ROOT,
                "%s %,d in %.1f s: %,.0f/s, in the slowest 5 s %,.0f/s",
                label,
                throughput.messages(),
                throughput.seconds(),
                throughput.perSecond(),
                throughput.slowestPerSecond()));
    }

    private void print(String line) {
        PrintWriter out = spec.commandLine().getOut();
        out.println(line);
        out.flush();
    }
}
