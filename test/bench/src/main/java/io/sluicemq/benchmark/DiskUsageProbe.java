package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Measures a directory's disk usage with {@code du}, which includes preallocated blocks. */
final class DiskUsageProbe {

    private static final Pattern KIBIBYTES = Pattern.compile("^(\\d+)\\s");

    private DiskUsageProbe() {}

    /** Ignores files that are deleted during the scan. */
    static long bytes(Path directory) throws BenchmarkTargetException, InterruptedException {
        try {
            Process du = new ProcessBuilder("du", "-sk", directory.toString())
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
            String output = new String(du.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            du.waitFor();
            Matcher kibibytes = KIBIBYTES.matcher(output);
            if (!kibibytes.find()) {
                throw new BenchmarkTargetException("du cannot read " + directory);
            }
            return Long.parseLong(kibibytes.group(1)) * 1024;
        } catch (IOException e) {
            throw new BenchmarkTargetException("cannot run du: " + e.getMessage(), e);
        }
    }

    /** Counts files recursively. */
    static long files(Path directory) throws IOException {
        long[] count = new long[1];
        Files.walkFileTree(directory, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                count[0]++;
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException gone) {
                // The broker deleted the file during the scan.
                return FileVisitResult.CONTINUE;
            }
        });
        return count[0];
    }

    static long mebibytes(long bytes) {
        return bytes / (1024 * 1024);
    }
}
