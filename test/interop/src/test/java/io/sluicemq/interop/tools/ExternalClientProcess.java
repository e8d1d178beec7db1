package io.sluicemq.interop.tools;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.OutputStream;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Runs a client program as a child process and captures its output. */
final class ExternalClientProcess implements AutoCloseable {

    private static final Map<String, Optional<String>> PYTHON_BY_MODULE = new ConcurrentHashMap<>();

    private final List<String> command;
    private final Process process;
    private final BlockingQueue<String> lines = new LinkedBlockingQueue<>();
    private final CompletableFuture<String> output;

    private ExternalClientProcess(List<String> command, Process process) {
        this.command = command;
        this.process = process;
        this.output = CompletableFuture.supplyAsync(() -> {
            StringBuilder all = new StringBuilder();
            int lineStart = 0;
            try (Reader reader = process.inputReader(StandardCharsets.UTF_8)) {
                for (int next = reader.read(); next >= 0; next = reader.read()) {
                    if (next == '\n') {
                        lines.add(all.substring(lineStart));
                        lineStart = all.length() + 1;
                    }
                    all.append((char) next);
                }
                return all.toString();
            } catch (IOException e) {
                return "output not read: " + e;
            }
        }, task -> Thread.ofVirtual().start(task));
    }

    /** Skips the test if the program is not installed. */
    static void assumeInstalled(String program, String debianPackage) {
        assumeTrue(!findOnPath(program).isEmpty(), missing(program, debianPackage));
    }

    /** Returns the first Python on the PATH that can import the module. Skips the test if there is none. */
    static String pythonWith(String module, String debianPackage) {
        Optional<String> python = PYTHON_BY_MODULE.computeIfAbsent(module,
                name -> findOnPath("python3").stream().filter(each -> canImport(each, name)).findFirst());
        assumeTrue(python.isPresent(), missing(module, debianPackage));
        return python.orElseThrow();
    }

    /** Formats a skip reason in the form that the build reports. */
    static String missing(String prerequisite, String debianPackage) {
        return "Missing prerequisite: " + prerequisite + " (Debian package " + debianPackage + ")";
    }

    private static List<String> findOnPath(String program) {
        return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":"))
                .map(dir -> Path.of(dir, program)).filter(Files::isExecutable).map(Path::toString).toList();
    }

    private static boolean canImport(String python, String module) {
        try {
            return new ProcessBuilder(python, "-c", "import " + module).redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD).start().onExit().join().exitValue() == 0;
        } catch (IOException e) {
            return false;
        }
    }

    /** Starts a program that is given the bytes as its standard input. */
    static ExternalClientProcess start(String input, String... command) throws IOException {
        return start(Map.of(), input, command);
    }

    /** As {@link #start(String, String...)}, with more environment. */
    static ExternalClientProcess start(Map<String, String> environment, String input, String... command)
            throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.environment().put("TEST_DEADLINE_SECONDS", Integer.toString(TestDeadline.SECONDS));
        builder.environment().putAll(environment);
        Process process = builder.start();
        ExternalClientProcess tool = new ExternalClientProcess(List.of(command), process);
        try (OutputStream stdin = process.getOutputStream()) {
            stdin.write(input.getBytes(StandardCharsets.UTF_8));
        }
        return tool;
    }

    /** Waits for the next output line and checks its prefix. */
    String awaitLine(String beginning) throws Exception {
        String line = lines.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(line).as("output line of %s; exited: %s", command, ended()).startsWith(beginning);
        return line;
    }

    /** Runs a program, checks that it succeeds and returns its output. */
    static String run(String input, String... command) throws Exception {
        try (ExternalClientProcess tool = start(input, command)) {
            return tool.join();
        }
    }

    /** Waits for a zero exit code and returns the output. */
    String join() throws Exception {
        boolean ended = process.waitFor(TestDeadline.SECONDS, TimeUnit.SECONDS);
        if (!ended) {
            process.destroyForcibly();
        }
        String printed = output.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(ended).as("%s did not exit in %s s; output: %s", command, TestDeadline.SECONDS, printed)
                .isTrue();
        assertThat(process.exitValue()).as("exit code of %s; output: %s", command, printed).isZero();
        return printed;
    }

    /** Waits for a non-zero exit code and returns the output. */
    String joinFailed() throws Exception {
        assertThat(process.waitFor(TestDeadline.SECONDS, TimeUnit.SECONDS)).as("%s exits", command).isTrue();
        String printed = output.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(process.exitValue()).as("exit code of %s; output: %s", command, printed).isNotZero();
        return printed;
    }

    boolean ended() {
        return !process.isAlive();
    }

    /** The broker's address with user and password. */
    static String uri(BrokerUnderTest broker) {
        return "amqp://" + broker.user() + ":" + broker.password() + "@" + broker.host() + ":" + broker.port();
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
