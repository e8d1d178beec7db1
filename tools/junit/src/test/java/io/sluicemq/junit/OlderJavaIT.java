package io.sluicemq.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sluicemq.testkit.TestDeadline;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs an application's tests with a real JDK 17 or 21. */
@Tag("full")
class OlderJavaIT {

    private static final String JAVA_25 = System.getProperty("java.home");
    private static final List<String> CLASS_PATH =
            List.of(System.getProperty("java.class.path").split(File.pathSeparator));

    @TempDir
    static Path classes;

    private static Path jdk;

    private final List<ProcessHandle> started = new ArrayList<>();

    @BeforeAll
    static void compile() throws Exception {
        for (File home : Objects.requireNonNullElse(new File("/usr/lib/jvm").listFiles(), new File[0])) {
            Path release = home.toPath().resolve("release");
            if (new File(home, "bin/javac").exists() && Files.exists(release)
                    && Files.readString(release).matches("(?s).*JAVA_VERSION=\"(17|21)[.\"].*")) {
                jdk = home.toPath();
            }
        }
        if (jdk != null) {
            Process javac = new ProcessBuilder(jdk + "/bin/javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-Werror",
                    "-cp", String.join(File.pathSeparator, CLASS_PATH), "-d", classes.toString(),
                    "src/test/resources/OlderJavaApplication.java").redirectErrorStream(true).start();
            assertThat(output(javac)).isEmpty();
        }
    }

    @AfterEach
    void killProcesses() {
        started.forEach(ProcessHandle::destroyForcibly);
    }

    @Test
    void shouldRunTheBrokerAsAChildProcessWithItsOwnLibraries() throws Exception {
        // The broker cannot run on this class path, but the client can.
        List<String> application = CLASS_PATH.stream()
                .filter(entry -> !entry.matches(".*(/server/runtime/target/|/sluicemq-server/|/jetty-server/).*"))
                .toList();
        assertThat(application).hasSizeLessThan(CLASS_PATH.size());

        assertThat(output(start("WithOptions", JAVA_25, application))).endsWith("succeeded 1, child processes 0");
    }

    @Test
    void shouldUseTheLibrariesOfAnInstallation(@TempDir Path home) throws Exception {
        Files.createFile(Files.createDirectory(home.resolve("bin")).resolve("sluicemq"));
        Path lib = Files.createDirectory(home.resolve("lib"));
        String entries = CLASS_PATH.stream().map(entry -> Path.of(entry).toUri()).map(URI::toString)
                .collect(Collectors.joining("\n  ", "Class-Path: ", "\n"));
        ToolProvider.findFirst("jar").orElseThrow().run(System.out, System.err, "cfm",
                lib.resolve("all.jar").toString(), Files.writeString(home.resolve("manifest"), entries).toString());
        List<String> withoutBroker = CLASS_PATH.stream()
                .filter(entry -> !entry.matches(".*(/server/runtime/target/|/sluicemq-server/).*")).toList();
        assertThat(withoutBroker).hasSizeLessThan(CLASS_PATH.size());

        assertThat(output(start("WithOptions", JAVA_25, withoutBroker, "-Dsluicemq.home=" + home)))
                .endsWith("succeeded 1, child processes 0");
    }

    @Test
    void shouldReportInvalidOptionsAndStopTheChild() throws Exception {
        assertThat(output(start("InvalidOptions", JAVA_25, CLASS_PATH)))
                .contains("port is '-1'").endsWith("succeeded 0, child processes 0");
    }

    @Test
    void shouldReportAMissingJava25() throws Exception {
        assertThat(output(start("WithOptions", String.valueOf(jdk), CLASS_PATH)))
                .contains("the broker needs Java 25 or newer, which was not found in " + jdk);
    }

    @Test
    void shouldStopTheChildWhenItsParentIsKilled() throws Exception {
        Process parent = start("Waiting", JAVA_25, CLASS_PATH);
        assertThat(parent.inputReader().lines().filter(line -> line.startsWith("running ")).findFirst()).isPresent();
        ProcessHandle child = parent.children().findFirst().orElseThrow();
        started.add(child);

        parent.toHandle().destroyForcibly();

        // An orphan stays alive as a zombie where no init process reaps it, but it then has no command.
        await().until(() -> child.info().command().isEmpty());
    }

    private Process start(String tests, String brokerJava, List<String> classPath, String... options)
            throws IOException {
        assumeTrue(jdk != null, "Missing prerequisite: JDK 17 or 21 (Debian package openjdk-17-jdk-headless)");
        List<String> command =
                new ArrayList<>(List.of(jdk + "/bin/java", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir=" + classes));
        command.addAll(List.of(options));
        // The test kit's JUnit listeners are compiled for Java 25.
        String path = Stream.concat(Stream.of(classes.toString()), classPath.stream())
                .filter(entry -> !entry.matches(".*(/testkit/target/|/sluicemq-testkit/).*"))
                .collect(Collectors.joining(File.pathSeparator));
        command.addAll(List.of("-cp", path, "OlderJavaApplication", tests));
        ProcessBuilder builder = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.appendTo(
                new File("target", "older-java.log")));
        builder.environment().put("SLUICEMQ_JAVA_HOME", brokerJava);
        builder.environment().put("TEST_DEADLINE_SECONDS", Integer.toString(TestDeadline.SECONDS));
        Process process = builder.start();
        started.add(process.toHandle());
        return process;
    }

    private static String output(Process process) {
        return process.inputReader().lines().collect(Collectors.joining("\n"));
    }
}
