package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** An installed JDK or JRE and its feature (major) version. */
record JdkInstallation(Path home, int feature) {

    private static final Pattern VERSION = Pattern.compile("(?m)^JAVA_VERSION=\"(?:1\\.)?(\\d+)");

    Path java() {
        return home.resolve("bin/java");
    }

    /** Finds the newest installation within a version range, in JAVA_HOME or a standard location. */
    static Optional<JdkInstallation> newest(int min, int max) {
        return installed(candidates()).stream()
                .filter(jdk -> jdk.feature() >= min && jdk.feature() <= max)
                .max(Comparator.comparingInt(JdkInstallation::feature));
    }

    static List<JdkInstallation> installed(List<Path> homes) {
        List<JdkInstallation> found = new ArrayList<>();
        for (Path home : homes) {
            Path release = home.resolve("release");
            if (!Files.isExecutable(home.resolve("bin/java")) || !Files.isReadable(release)) {
                continue;
            }
            try {
                Matcher version = VERSION.matcher(Files.readString(release));
                if (version.find()) {
                    found.add(new JdkInstallation(home, Integer.parseInt(version.group(1))));
                }
            } catch (IOException unreadable) {
                // Skip unusable installations.
                continue;
            }
        }
        return found;
    }

    private static List<Path> candidates() {
        List<Path> homes = new ArrayList<>();
        homes.add(Path.of(System.getProperty("java.home")));
        String javaHome = System.getenv("JAVA_HOME");
        if (javaHome != null && !javaHome.isBlank()) {
            homes.add(Path.of(javaHome));
        }
        for (Path directory : List.of(
                Path.of("/usr/lib/jvm"),
                Path.of("/opt"),
                Path.of(System.getProperty("user.home"), ".jdks"),
                Path.of(System.getProperty("user.home"), ".sdkman/candidates/java"))) {
            try (Stream<Path> entries = Files.list(directory)) {
                entries.sorted().forEach(homes::add);
            } catch (IOException absent) {
                continue;
            }
        }
        return homes;
    }
}
