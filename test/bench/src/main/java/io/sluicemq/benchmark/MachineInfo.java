package io.sluicemq.benchmark;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Describes the machine on which a benchmark runs. */
final class MachineInfo {

    private static final int SYNCS = 100;
    private static final int SYNC_BYTES = 64 * 1024;
    private static final Duration IDLE_PERIOD = Duration.ofMillis(500);
    private static final int MAX_IDLE_PERIODS = 30;

    private MachineInfo() {}

    /** Processor, cores, memory, kernel and the load tool's Java, in one line. */
    static String description() {
        var system = ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class);
        return String.format(
                Locale.ROOT,
                "%s, %d cores, %d GiB, %s %s; load tool on Java %s",
                processor(),
                system.getAvailableProcessors(),
                Math.round(system.getTotalMemorySize() / (1024.0 * 1024 * 1024)),
                system.getName(),
                system.getVersion(),
                Runtime.version().feature());
    }

    private static String processor() {
        try {
            return Files.readString(Path.of("/proc/cpuinfo"))
                    .lines()
                    .filter(line -> line.startsWith("model name"))
                    .map(line -> line.substring(line.indexOf(':') + 1).strip())
                    .findFirst()
                    .orElse(System.getProperty("os.arch"));
        } catch (IOException notLinux) {
            return System.getProperty("os.arch");
        }
    }

    /** Returns a warning if the machine is busy. */
    static Optional<String> busy() {
        double load = ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage();
        return load > 0.5
                ? Optional.of(String.format(
                        Locale.ROOT, "this machine is busy (load average %.1f); results will be unreliable",
                        load))
                : Optional.empty();
    }

    /** Waits until this process and its descendants together use less than a third of a core, for at most 15 seconds. */
    static void awaitIdleProcesses() throws InterruptedException {
        for (int i = 0; i < MAX_IDLE_PERIODS; i++) {
            Duration before = cpuTime();
            Thread.sleep(IDLE_PERIOD);
            if (cpuTime().minus(before).compareTo(IDLE_PERIOD.dividedBy(3)) < 0) {
                return;
            }
        }
        System.out.println("the brokers have not become idle; the next sample will be unreliable");
    }

    /**
     * Waits until the whole machine uses less than a third of a core, and returns false after 15 seconds. Unlike the load
     * average, this does not include a benchmark that has just ended.
     */
    static boolean awaitIdleMachine() throws IOException, InterruptedException {
        for (int i = 0; i < MAX_IDLE_PERIODS; i++) {
            Duration before = machineCpuTime();
            Thread.sleep(IDLE_PERIOD);
            if (machineCpuTime().minus(before).compareTo(IDLE_PERIOD.dividedBy(3)) < 0) {
                return true;
            }
        }
        return false;
    }

    /** Sums the user, nice and system times of Linux, whose unit is 10 ms. */
    private static Duration machineCpuTime() throws IOException {
        String[] fields = Files.readAllLines(Path.of("/proc/stat")).getFirst().split(" +");
        return Duration.ofMillis(10 * Arrays.stream(fields, 1, 4).mapToLong(Long::parseLong).sum());
    }

    private static Duration cpuTime() {
        return Stream.concat(Stream.of(ProcessHandle.current()), ProcessHandle.current().descendants())
                .flatMap(process -> process.info().totalCpuDuration().stream())
                .reduce(Duration.ZERO, Duration::plus);
    }

    /** Returns whether the directory is on an in-memory file system, where syncs are meaningless. */
    static boolean isMemory(Path directory) throws IOException {
        return Set.of("tmpfs", "ramfs").contains(Files.getFileStore(directory).type());
    }

    /** Describes the file system and the latency of overwriting and syncing 64 KiB. */
    static String disk(Path directory) throws IOException {
        FileStore store = Files.getFileStore(directory);
        return String.format(Locale.ROOT, "disk: %s on %s; 64 KiB written and synced in %.2f ms (median of %d)",
                store.type(), store.name(), syncNanos(directory, SYNC_BYTES) / 1e6, SYNCS);
    }

    /** Returns the median time to overwrite and sync a block. */
    static long syncNanos(Path directory, int bytes) throws IOException {
        long[] nanos = new long[SYNCS];
        Path file = Files.createTempFile(directory, "sluicemq-compare-", ".sync");
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            ByteBuffer block = ByteBuffer.allocateDirect(bytes);
            for (int i = -SYNCS; i < SYNCS; i++) {
                // The first pass extends the file and is not timed, because journal segments are preallocated.
                long start = System.nanoTime();
                channel.write(block.clear(), (long) Math.floorMod(i, SYNCS) * bytes);
                channel.force(false);
                if (i >= 0) {
                    nanos[i] = System.nanoTime() - start;
                }
            }
        } finally {
            Files.delete(file);
        }
        Arrays.sort(nanos);
        return nanos[SYNCS / 2];
    }
}
