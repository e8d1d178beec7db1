package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.bench.BenchmarkException;
import io.sluicemq.bench.FirstFailureRecorder;
import io.sluicemq.bench.ProcessUsageReader;
import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.testkit.FreePorts;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * {@code test/run steady-flow}: tracks disk usage under sustained load while one old message stays unconsumed.
 *
 * <p>Exit codes: 0 success, 1 the run failed or exceeded the disk limit, 2 usage error.
 */
@Command(
        name = "steady-flow",
        sortOptions = false,
        description = {
            "Leave one message unconsumed, run a sustained persistent load, and report the",
            "size of the data directory over time."
        },
        footer = {
            "",
            "  steady-flow                               10 minutes at the maximum rate",
            "  steady-flow --seconds 60 --rate 5000 --max-disk-mib 256"
        })
public final class SteadyFlowBenchmark implements Callable<Integer> {

    private static final String QUEUE = "sluicemq-steady-old";
    private static final byte[] OLD = "the first message".getBytes(StandardCharsets.UTF_8);
    private static final long CONFIRM_MILLIS = 10_000;

    @Spec
    private CommandSpec spec;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            description = "Duration (default: ${DEFAULT-VALUE}).",
            defaultValue = "600")
    private int seconds;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Messages per second; 0 = unlimited (default: ${DEFAULT-VALUE}).",
            defaultValue = "0")
    private long rate;

    @Option(
            names = "--size",
            paramLabel = "BYTES",
            description = "Message body size (default: ${DEFAULT-VALUE}).",
            defaultValue = "1024")
    private int size;

    @Option(
            names = "--every",
            paramLabel = "SECONDS",
            description = "Sampling interval (default: ${DEFAULT-VALUE}).",
            defaultValue = "5")
    private int every;

    @Option(
            names = "--heap",
            paramLabel = "SIZE",
            description = "Broker heap size, as for -Xmx (default: ${DEFAULT-VALUE}).",
            defaultValue = "2g")
    private String heap;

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
            names = "--max-disk-mib",
            paramLabel = "MIB",
            description = "Fail if the data directory is ever larger (default: no limit).")
    private Long maxDiskMib;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SteadyFlowBenchmark())
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws InterruptedException, IOException {
        if (seconds < 1 || every < 1 || rate < 0) {
            throw new ParameterException(
                    spec.commandLine(), "--seconds and --every must be 1 or more, --rate 0 or more");
        }
        if (!Files.isDirectory(directory) || MachineInfo.isMemory(directory)) {
            throw new ParameterException(spec.commandLine(), "--dir " + directory + " is not a directory on a disk");
        }
        Path checkout = Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath();
        try (ProcessSandbox sandbox = new ProcessSandbox(directory)) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close, "steady-flow-interrupt"));
            SluiceMqTarget peer = new SluiceMqTarget(checkout);
            peer.prepare(sandbox);
            run(sandbox, peer);
            return CommandLine.ExitCode.OK;
        } catch (BenchmarkTargetException | BenchmarkException e) {
            PrintWriter err = spec.commandLine().getErr();
            err.println(spec.name() + ": " + e.getMessage());
            err.flush();
            return CommandLine.ExitCode.SOFTWARE;
        }
    }

    private void run(ProcessSandbox sandbox, SluiceMqTarget peer)
            throws BenchmarkTargetException, BenchmarkException, InterruptedException, IOException {
        int port = FreePorts.next();
        Path data = sandbox.directory().resolve("data");
        Process process = peer.launch(sandbox, port, data, "-Xmx" + heap, serveOptions);
        sandbox.awaitReady(peer.name(), process, SluiceMqTarget.START_TIMEOUT,
                () -> BenchmarkTarget.acceptsClients(port));
        BenchmarkTarget.Instance running = new BenchmarkTarget.Instance(port, ProcessSandbox.processTree(process));
        print(peer.details().replace(BenchmarkTarget.HEAP, "-Xmx" + heap));
        print(MachineInfo.description());
        print(MachineInfo.disk(directory));
        publishOld(port);

        ProcessUsageReader probe = new ProcessUsageReader(running.pids());
        BenchmarkDuration timing = new BenchmarkDuration(0, seconds);
        List<String> options = List.of(
                "--persistent",
                "--durable",
                "--confirm",
                "500",
                "--prefetch",
                "500",
                "--ack-every",
                "50",
                "--size",
                Integer.toString(size),
                "--rate",
                Long.toString(rate));
        Process load = LoadGeneratorProcess.begin(sandbox, running, options, timing);
        print("     s    disk usage MiB   files   resident MiB");
        long start = System.nanoTime();
        long peak = 0;
        boolean ended;
        do {
            ended = load.waitFor(every, TimeUnit.SECONDS);
            long bytes = DiskUsageProbe.bytes(data);
            peak = Math.max(peak, bytes);
            print(String.format(
                    Locale.ROOT,
                    "%6d   %,15d   %5d   %,12d",
                    (System.nanoTime() - start) / 1_000_000_000,
                    DiskUsageProbe.mebibytes(bytes),
                    DiskUsageProbe.files(data),
                    DiskUsageProbe.mebibytes(probe.read().rssBytes())));
        } while (!ended);
        BenchmarkMeasurement flow = LoadGeneratorProcess.result(sandbox, load, timing);
        if (flow.problem() != null) {
            throw new BenchmarkTargetException("the load failed: " + flow.problem());
        }
        consumeOld(port);
        double written = flow.publishedPerSecond() * seconds * size;
        print(String.format(
                Locale.ROOT,
                "throughput %,.0f/s, %.2f µs CPU per message; %,.0f MiB published; peak disk usage %,d MiB;"
                        + " the first message is intact",
                flow.consumedPerSecond(),
                flow.brokerCpuMicros(),
                written / (1024 * 1024),
                DiskUsageProbe.mebibytes(peak)));
        if (maxDiskMib != null && DiskUsageProbe.mebibytes(peak) > maxDiskMib) {
            throw new BenchmarkTargetException("the data directory exceeded " + maxDiskMib + " MiB");
        }
    }

    private static Connection connect(int port) throws IOException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection("sluicemq-steady");
    }

    private static void publishOld(int port) throws BenchmarkTargetException, InterruptedException {
        try (Connection connection = connect(port)) {
            Channel channel = connection.createChannel();
            channel.queueDeclare(QUEUE, true, false, false, null);
            channel.confirmSelect();
            channel.basicPublish("", QUEUE, MessageProperties.MINIMAL_PERSISTENT_BASIC, OLD);
            channel.waitForConfirmsOrDie(CONFIRM_MILLIS);
        } catch (IOException | TimeoutException | ShutdownSignalException e) {
            throw new BenchmarkTargetException("cannot publish the first message: " + FirstFailureRecorder.reason(e),
                    e);
        }
    }

    private static void consumeOld(int port) throws BenchmarkTargetException {
        try (Connection connection = connect(port)) {
            GetResponse old = connection.createChannel().basicGet(QUEUE, true);
            if (old == null || !Arrays.equals(old.getBody(), OLD)) {
                throw new BenchmarkTargetException("the first message was lost");
            }
        } catch (IOException | TimeoutException | ShutdownSignalException e) {
            throw new BenchmarkTargetException("cannot get the first message: " + FirstFailureRecorder.reason(e), e);
        }
    }

    private void print(String line) {
        PrintWriter out = spec.commandLine().getOut();
        out.println(line);
        out.flush();
    }
}
