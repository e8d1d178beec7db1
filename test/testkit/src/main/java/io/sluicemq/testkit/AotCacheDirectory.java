package io.sluicemq.testkit;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.UUID;

/**
 * Keeps one AOT cache (JEP 514) for all JVMs of a build. The file's name is derived from everything that the cache
 * depends on, so a stale cache is never found. Safe for concurrent threads and processes.
 */
public final class AotCacheDirectory {

    /** Runs a JVM with {@code -XX:AOTCacheOutput}. */
    public interface Training {
        void writeCache(Path file) throws IOException, InterruptedException;
    }

    private AotCacheDirectory() {}

    /**
     * Returns the cache for this JVM's Java, the options and the JARs. The first caller creates it while later
     * callers wait. The method is synchronized because a file lock excludes only other processes.
     *
     * @param jars the class path; caches that are older than its first JAR are deleted
     */
    public static synchronized Path find(Path directory, List<String> jvmOptions, List<Path> jars, Training training)
            throws IOException, InterruptedException {
        Path cache = Files.createDirectories(directory).resolve(fingerprint(jvmOptions, jars) + ".aot");
        try (FileChannel lock =
                FileChannel.open(directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                var _ = lock.lock()) {
            if (!Files.exists(cache)) {
                deleteCachesBefore(directory, Files.getLastModifiedTime(jars.getFirst()));
                Path incomplete = directory.resolve("incomplete.aot");
                Files.deleteIfExists(incomplete);
                training.writeCache(incomplete);
                Files.move(incomplete, cache, StandardCopyOption.ATOMIC_MOVE);
            }
        }
        return cache;
    }

    private static void deleteCachesBefore(Path directory, FileTime time) throws IOException {
        try (DirectoryStream<Path> caches = Files.newDirectoryStream(directory, "*.aot*")) {
            for (Path cache : caches) {
                if (Files.getLastModifiedTime(cache).compareTo(time) < 0) {
                    Files.delete(cache);
                }
            }
        }
    }

    private static UUID fingerprint(List<String> jvmOptions, List<Path> jars) throws IOException {
        StringBuilder inputs = new StringBuilder(System.getProperty("java.home") + Runtime.version() + jvmOptions);
        for (Path jar : jars) {
            inputs.append(List.of(jar, Files.size(jar), Files.getLastModifiedTime(jar)));
        }
        return UUID.nameUUIDFromBytes(inputs.toString().getBytes(StandardCharsets.UTF_8));
    }
}
