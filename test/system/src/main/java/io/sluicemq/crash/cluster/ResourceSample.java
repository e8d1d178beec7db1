package io.sluicemq.crash.cluster;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The resources that a broker process holds after a round of a soak test. */
record ResourceSample(int round, String role, double heapMib, double directMib, double files, double diskMib) {
    /** For a sampled process. Without the second, the serial collector leaves gaps that count as live objects. */
    static final List<String> JVM_OPTIONS = List.of("-XX:NativeMemoryTracking=summary", "-XX:MarkSweepDeadRatio=0");

    private static final Pattern LIVE_HEAP = Pattern.compile("(?m)^Total\\s+\\d+\\s+(\\d+)\\s*$");

    /** This category has all off-heap buffers, including those of Netty that the buffer pool MBeans omit. */
    private static final Pattern DIRECT = Pattern.compile("Other \\(reserved=\\d+, committed=(\\d+)");

    private static final double MIB = 1 << 20;

    /**
     * @param tolerance the variation without a leak, as buffer pools, journal segments, the Raft log and its cache
     *     change in steps
     */
    private record Resource(String name, ToDoubleFunction<ResourceSample> value, double tolerance) {}

    private static final List<Resource> RESOURCES = List.of(
            new Resource("Live heap (MiB)", ResourceSample::heapMib, 48),
            new Resource("Direct memory (MiB)", ResourceSample::directMib, 48),
            new Resource("File descriptors", ResourceSample::files, 40),
            new Resource("Disk (MiB)", ResourceSample::diskMib, 512));

    /** Samples a process on Linux. This causes a full garbage collection in it. */
    static ResourceSample take(int round, String role, long pid, Path data) throws IOException, InterruptedException {
        Path commands =
                Files.writeString(data.resolveSibling("jcmd.txt"), "GC.class_histogram\nVM.native_memory scale=B\n");
        Process jcmd = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                "-J-XX:TieredStopAtLevel=1", Long.toString(pid), "-f", commands.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(jcmd.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        jcmd.waitFor();
        try (Stream<Path> descriptors = Files.list(Path.of("/proc", Long.toString(pid), "fd"))) {
            return new ResourceSample(round, role, mebibytes(LIVE_HEAP, output), mebibytes(DIRECT, output),
                    descriptors.count(), size(data.toFile()) / MIB);
        }
    }

    private static double mebibytes(Pattern pattern, String output) throws IOException {
        Matcher bytes = pattern.matcher(output);
        if (!bytes.find()) {
            throw new IOException("unexpected output of jcmd: " + output.substring(Math.max(0, output.length() - 500)));
        }
        return Long.parseLong(bytes.group(1)) / MIB;
    }

    /** Unlike {@link Files#walk}, tolerates files that are deleted meanwhile. */
    static long size(File file) {
        return file.listFiles() instanceof File[] children
                ? Stream.of(children).mapToLong(ResourceSample::size).sum()
                : file.length();
    }

    /** Describes each resource whose peak in the second half of the rounds exceeds that of the first, by role. */
    static List<String> growth(List<ResourceSample> samples) {
        List<String> growth = new ArrayList<>();
        for (String role : roles(samples)) {
            for (Resource resource : RESOURCES) {
                double[] peaks = peaks(samples, role, resource);
                if (peaks[1] > peaks[0] + resource.tolerance()) {
                    growth.add("%s: %s grew from %.0f to %.0f".formatted(role, resource.name(), peaks[0], peaks[1]));
                }
            }
        }
        return growth;
    }

    /** Returns a Markdown table with the peaks in the first and the second half of the rounds. */
    static String table(List<ResourceSample> samples) {
        var table = new StringBuilder("| Peak in the first and second half |");
        RESOURCES.forEach(resource -> table.append(' ').append(resource.name()).append(" |"));
        table.append("\n| --- |").append(" ---: |".repeat(RESOURCES.size()));
        for (String role : roles(samples)) {
            table.append("\n| ").append(role).append(" |");
            for (Resource resource : RESOURCES) {
                double[] peaks = peaks(samples, role, resource);
                table.append(String.format(Locale.ROOT, " %.0f and %.0f |", peaks[0], peaks[1]));
            }
        }
        return table.toString();
    }

    private static List<String> roles(List<ResourceSample> samples) {
        return samples.stream().map(ResourceSample::role).distinct().toList();
    }

    private static double[] peaks(List<ResourceSample> samples, String role, Resource resource) {
        double[] peaks = new double[2];
        for (ResourceSample sample : samples) {
            int half = sample.round() <= samples.getLast().round() / 2 ? 0 : 1;
            if (sample.role().equals(role)) {
                peaks[half] = Math.max(peaks[half], resource.value().applyAsDouble(sample));
            }
        }
        return peaks;
    }
}
