package io.sluicemq.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The source checkout that the tests run in. */
public final class Checkout {

    private static final String LAUNCHER = "bin/sluicemq";

    private Checkout() {}

    /** Returns the nearest directory with the launcher above this class or, failing that, the working directory. */
    public static Path root() {
        return Stream.of(locationOf(Checkout.class), Path.of("").toAbsolutePath())
                .flatMap(start -> Stream.iterate(start, Objects::nonNull, Path::getParent))
                .filter(directory -> Files.isRegularFile(directory.resolve(LAUNCHER)))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("the tests must run in a checkout with " + LAUNCHER));
    }

    /** Returns the JAR or directory from which a class was loaded. */
    public static Path locationOf(Class<?> type) {
        try {
            return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Asks the launcher for the JVM options with which it runs {@code serve} for a user who sets none. */
    public static List<String> launcherJvmOptions() {
        ProcessBuilder builder = new ProcessBuilder("sh", root().resolve(LAUNCHER).toString(), "serve");
        builder.environment().keySet().removeIf(name -> name.contains("JAVA_") || name.startsWith("SLUICEMQ_"));
        builder.environment().put("SLUICEMQ_JAVA_HOME", System.getProperty("java.home"));
        builder.environment().put("SLUICEMQ_PRINT_JVM_OPTIONS", "true");
        try {
            Process launcher = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
            String output = new String(launcher.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (launcher.onExit().join().exitValue() != 0) {
                throw new IOException(LAUNCHER + " failed with exit code " + launcher.exitValue());
            }
            return output.lines().toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
