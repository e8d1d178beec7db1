package io.sluicemq.junit;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds a Java 25 and the broker's classes, and starts {@link ChildBrokerControl#main} with them. */
final class ChildJvmLauncher {

    static final int MIN_JAVA = 25;

    private static final Pattern JAVA_VERSION = Pattern.compile("(?m)^JAVA_VERSION=\"(\\d+)");

    private ChildJvmLauncher() {}

    /** The installation that the user has selected instead of the bundled libraries, or null. */
    static @Nullable String installation() {
        return System.getProperty("sluicemq.home");
    }

    static Process start() {
        try {
            // The JVM's own output must stay off the standard output, which carries the responses.
            ProcessBuilder builder = new ProcessBuilder(findJava().resolve("bin/java").toString(), "-Xlog:disable",
                    "-Xlog:all=warning:stderr", "-XX:+DisplayVMOutputToStderr", "-XX:+ExitOnOutOfMemoryError",
                    "-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED",
                    "--sun-misc-unsafe-memory-access=allow",
                    "-Dlogback.configurationFile=io/sluicemq/junit/child-logback.xml",
                    ChildBrokerControl.class.getName());
            // These variables hold the options of the test's JVM, such as a debugger's port.
            builder.environment().keySet().removeAll(List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"));
            builder.environment().put("CLASSPATH", String.join(File.pathSeparator, classPath()));
            return builder.start();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot start the broker's process", e);
        } catch (URISyntaxException e) {
            throw new IllegalStateException("cannot pass the class path to the broker's process", e);
        }
    }

    /** Has none of the application's libraries, whose versions may not suit the broker. */
    private static List<String> classPath() throws URISyntaxException, IOException {
        String installation = installation();
        if (installation != null && !Files.isRegularFile(Path.of(installation, "bin", "sluicemq"))) {
            throw new IllegalStateException("sluicemq.home is '" + installation + "': expected an installation");
        }
        Path libraries = installation == null ? BundledLibraries.extract() : Path.of(installation, "lib");
        URL own = ChildJvmLauncher.class.getProtectionDomain().getCodeSource().getLocation();
        return List.of(Path.of(own.toURI()).toString(), libraries + File.separator + "*");
    }

    private static Path findJava() throws IOException {
        String selected = System.getenv("SLUICEMQ_JAVA_HOME");
        for (Path home : selected == null ? javaHomes() : List.of(Path.of(selected))) {
            Path release = home.resolve("release");
            Matcher version = JAVA_VERSION.matcher(Files.isReadable(release) ? Files.readString(release) : "");
            if (version.find() && Integer.parseInt(version.group(1)) >= MIN_JAVA) {
                return home;
            }
        }
        throw new IllegalStateException("the broker needs Java " + MIN_JAVA + " or newer, which was not found"
                + (selected == null ? "" : " in " + selected) + ": install it, and set SLUICEMQ_JAVA_HOME to it");
    }

    /** The places where Java may be installed, in order of preference. */
    private static List<Path> javaHomes() {
        List<Path> homes = new ArrayList<>();
        String installation = installation();
        if (installation != null) {
            homes.add(Path.of(installation, "runtime"));
        }
        homes.add(Path.of(System.getProperty("java.home")));
        Stream.of("JAVA_HOME", "JAVA25_HOME", "JAVA_HOME_25_X64", "JAVA_HOME_25_ARM64").map(System::getenv)
                .filter(Objects::nonNull).map(Path::of).forEach(homes::add);
        String user = System.getProperty("user.home");
        for (String parent : List.of("/usr/lib/jvm", "/usr/java", "/opt", "/opt/java", user + "/.jdks",
                user + "/.sdkman/candidates/java", "/Library/Java/JavaVirtualMachines",
                user + "/Library/Java/JavaVirtualMachines")) {
            for (File home : Objects.requireNonNullElse(new File(parent).listFiles(), new File[0])) {
                homes.add(home.toPath());
                homes.add(home.toPath().resolve("Contents/Home"));
            }
        }
        return homes;
    }
}
