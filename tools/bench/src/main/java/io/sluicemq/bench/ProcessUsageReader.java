package io.sluicemq.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Reads the CPU and memory usage of processes from Linux's {@code /proc}. Immutable. */
public record ProcessUsageReader(Path proc, List<Long> pids) {

    /** USER_HZ, the unit of the times in /proc/PID/stat: 100 on every Linux a JDK runs on. */
    private static final long MICROS_PER_TICK = 10_000;

    /** Field index after the command name, where 0 is the state (field 3 of proc(5)). */
    private static final int USER_TICKS = 11;

    private static final int SYSTEM_TICKS = 12;

    public ProcessUsageReader(List<Long> pids) {
        this(Path.of("/proc"), pids);
    }

    /** @param cpuMicros user and system time of all threads, including terminated ones */
    public record Usage(long cpuMicros, long rssBytes) {}

    /** Returns the sum over all processes; fails if one does not exist or {@code /proc} is unavailable. */
    public Usage read() throws BenchmarkException {
        long cpuMicros = 0;
        long rssBytes = 0;
        for (long pid : pids) {
            Path directory = proc.resolve(Long.toString(pid));
            try {
                cpuMicros += cpuMicros(Files.readString(directory.resolve("stat")));
                rssBytes += rssBytes(Files.readString(directory.resolve("status")));
            } catch (IOException e) {
                throw new BenchmarkException("--pid " + pid + ": no such process (" + directory + " cannot be read)",
                        e);
            }
        }
        return new Usage(cpuMicros, rssBytes);
    }

    static long cpuMicros(String stat) {
        // The command name may contain spaces and parentheses, so count fields from the last parenthesis.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[USER_TICKS]) + Long.parseLong(fields[SYSTEM_TICKS])) * MICROS_PER_TICK;
    }

    static long rssBytes(String status) {
        return status.lines()
                .filter(line -> line.startsWith("VmRSS:"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("[^0-9]", "")) * 1024)
                .findFirst()
                .orElse(0);
    }
}
