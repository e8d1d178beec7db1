package io.sluicemq.benchmark;

import io.sluicemq.cli.UsageErrorHandler;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code test/run store-bench}: compares journal throughput with raw synced writes, in interleaved rounds. */
@Command(
        name = "store-bench",
        sortOptions = false,
        description = "Compare journal throughput with raw writes and fdatasync on the same disk.",
        footer = {
            "",
            "Uses up to 700 MiB in a temporary directory.",
            "Exit codes: 0 the journal's median throughput is at least 80%% of raw 64 KiB writes,",
            "1 it is lower or an I/O error occurred, 2 usage error."
        })
public final class JournalBenchmark implements Callable<Integer> {

    /** The minimum ratio of journal throughput to raw write throughput. */
    private static final double TARGET = 0.8;

    /** The number of workloads, after the baseline, that must meet the target. */
    private static final int CHECKED_WORKLOADS = 2;

    private static final long NEEDED_BYTES = DiskWorkload.MAX_BYTES + (192L << 20);
    private static final long WARM_UP_NANOS = 500_000_000;

    private static final List<DiskWorkload> LOADS = List.of(
            new RawWriteWorkload(64 << 10),
            new JournalWriteWorkload(1 << 10, 512),
            new JournalWriteWorkload(16 << 10, 32),
            new JournalWriteWorkload(1 << 10, 32),
            new RawWriteWorkload(1 << 20));

    @Spec
    private CommandSpec spec;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = "An existing directory to write in (default: the system temporary directory).")
    private Path directory;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            description = "Number of rounds; the table shows medians (default: ${DEFAULT-VALUE}).",
            defaultValue = "5")
    private int rounds;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            description = "Duration of each run (default: ${DEFAULT-VALUE}).",
            defaultValue = "2")
    private int seconds;

    public static void main(String[] arguments) {
        CommandLine line =
                new CommandLine(new JournalBenchmark()).setParameterExceptionHandler(new UsageErrorHandler());
        System.exit(line.execute(arguments));
    }

    @Override
    public Integer call() throws InterruptedException {
        Path parent = directory != null ? directory : Path.of(System.getProperty("java.io.tmpdir"));
        if (!Files.isDirectory(parent)) {
            throw new ParameterException(spec.commandLine(), "directory not found: " + parent);
        }
        checkRange("--rounds", rounds, 1, 100);
        checkRange("--seconds", seconds, 1, 60);
        try {
            return measure(parent) ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
        } catch (IOException e) {
            err().println(spec.name() + ": " + e.getMessage());
            err().flush();
            return CommandLine.ExitCode.SOFTWARE;
        }
    }

    private void checkRange(String option, int value, int min, int max) {
        if (value < min || value > max) {
            throw new ParameterException(spec.commandLine(), option + " must be from " + min + " to " + max);
        }
    }

    private boolean measure(Path parent) throws IOException, InterruptedException {
        long usable = Files.getFileStore(parent).getUsableSpace();
        if (usable < NEEDED_BYTES) {
            throw new IOException("the disk of " + parent + " has " + (usable >> 20) + " MiB left, "
                    + (NEEDED_BYTES >> 20) + " are needed");
        }
        MachineInfo.busy().ifPresent(warning -> err().println(spec.name() + ": " + warning));
        err().flush();
        JournalBenchmarkReport report = measure(parent, LOADS, rounds, seconds * 1_000_000_000L);
        PrintWriter out = spec.commandLine().getOut();
        out.println(MachineInfo.description());
        out.println(parent.toAbsolutePath() + ", " + Files.getFileStore(parent).type() + "; " + rounds + " rounds of "
                + seconds + " s");
        out.println();
        out.print(report.markdown());
        out.flush();
        boolean reached = true;
        for (int load = 1; load <= CHECKED_WORKLOADS; load++) {
            reached &= report.ratio(load) >= TARGET;
        }
        return reached;
    }

    /** Warms up each workload, then measures each once per round. */
    static JournalBenchmarkReport measure(Path parent, List<DiskWorkload> loads, int rounds, long nanos)
            throws IOException, InterruptedException {
        double[][] rates = new double[loads.size()][rounds];
        for (DiskWorkload load : loads) {
            run(parent, load, Math.min(nanos, WARM_UP_NANOS));
        }
        for (int round = 0; round < rounds; round++) {
            for (int i = 0; i < loads.size(); i++) {
                // Rotate the order so that changes in disk speed favor no workload.
                int load = (i + round) % loads.size();
                rates[load][round] = run(parent, loads.get(load), nanos);
            }
        }
        return new JournalBenchmarkReport(loads.stream().map(DiskWorkload::label).toList(), rates);
    }

    private static double run(Path parent, DiskWorkload load, long nanos) throws IOException, InterruptedException {
        Path temp = Files.createTempDirectory(parent, "store-bench-");
        Thread interrupted = new Thread(() -> deleteOnInterrupt(temp), "store-bench-interrupt");
        Runtime.getRuntime().addShutdownHook(interrupted);
        try {
            return load.bytesPerSecond(temp, nanos);
        } finally {
            Runtime.getRuntime().removeShutdownHook(interrupted);
            delete(temp);
        }
    }

    private static void deleteOnInterrupt(Path temp) {
        try {
            delete(temp);
        } catch (IOException e) {
            System.err.println("store-bench: " + temp + " could not be deleted: " + e);
        }
    }

    private static void delete(Path temp) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(temp)) {
            for (Path file : files) {
                Files.delete(file);
            }
        }
        Files.delete(temp);
    }

    private PrintWriter err() {
        return spec.commandLine().getErr();
    }
}
