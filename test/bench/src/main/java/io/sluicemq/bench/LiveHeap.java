package io.sluicemq.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Measures another JVM's live heap with {@code jcmd}. */
final class LiveHeap {

    private static final Pattern TOTAL = Pattern.compile("(?m)^Total\\s+\\d+\\s+(\\d+)\\s*$");

    private static final long LIMIT_SECONDS = 60;

    private LiveHeap() {}

    /**
     * Returns the size of all reachable objects; empty if {@code jcmd} is missing, fails or times out.
     *
     * @param folder receives the class histogram
     */
    static OptionalLong bytes(long pid, Path folder) throws InterruptedException {
        Path answer = folder.resolve("live-heap-" + pid + ".log");
        try {
            Process jcmd = new ProcessBuilder(
                    Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                    Long.toString(pid),
                    "GC.class_histogram")
                    .redirectErrorStream(true)
                    .redirectOutput(answer.toFile())
                    .start();
            if (!jcmd.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)) {
                jcmd.destroyForcibly();
                return OptionalLong.empty();
            }
            Matcher total = TOTAL.matcher(Files.readString(answer));
            return jcmd.exitValue() == 0 && total.find()
                    ? OptionalLong.of(Long.parseLong(total.group(1)))
                    : OptionalLong.empty();
        } catch (IOException noSuchTool) {
            return OptionalLong.empty();
        }
    }
}
