package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Measures another JVM's live heap with {@code jcmd}. */
final class LiveHeapProbe {

    private static final Pattern TOTAL = Pattern.compile("(?m)^Total\\s+\\d+\\s+(\\d+)\\s*$");

    private static final long TIMEOUT_SECONDS = 60;

    private LiveHeapProbe() {}

    /**
     * Returns the size of all reachable objects; empty if {@code jcmd} is missing, fails or times out.
     *
     * @param directory receives the class histogram
     */
    static OptionalLong bytes(long pid, Path directory) throws InterruptedException {
        Path output = directory.resolve("live-heap-" + pid + ".log");
        try {
            Process jcmd = new ProcessBuilder(
                    Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                    Long.toString(pid),
                    "GC.class_histogram")
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            if (!jcmd.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                jcmd.destroyForcibly();
                return OptionalLong.empty();
            }
            Matcher total = TOTAL.matcher(Files.readString(output));
            return jcmd.exitValue() == 0 && total.find()
                    ? OptionalLong.of(Long.parseLong(total.group(1)))
                    : OptionalLong.empty();
        } catch (IOException noSuchTool) {
            return OptionalLong.empty();
        }
    }
}
