package io.sluicemq.crash;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Runs {@code sluicemq serve} in a child process with this JVM's Java and class path, until {@link #close} at the
 * latest. One thread starts and stops it; any thread may query it.
 */
public final class KillableBrokerProcess implements AutoCloseable {

    private static final long START_TIMEOUT_SECONDS = 60;
    private static final long STOP_TIMEOUT_SECONDS = 30;
    static final Pattern READY =
            Pattern.compile("SluiceMQ ready in (\\d+) ms: amqp://127\\.0\\.0\\.1:(\\d+),? .*");

    private static final TestBrokerAotCache JVM = new TestBrokerAotCache("-Xmx256m", "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow");

    private final Process process;
    private final int port;
    private final long startMillis;
    private final String readyLine;

    private KillableBrokerProcess(Process process, int port, long startMillis, String readyLine) {
        this.process = process;
        this.port = port;
        this.startMillis = startMillis;
        this.readyLine = readyLine;
    }

    /**
     * Starts a broker with extra {@code serve} options and waits until it is ready.
     *
     * @param log the file to which standard error is appended
     * @throws BrokerExitedException if the process exits first
     */
    static KillableBrokerProcess start(Path log, String... options)
            throws IOException, InterruptedException, BrokerExitedException {
        Process process = launch(log, options);
        boolean ready = false;
        try {
            BufferedReader out = process.inputReader(StandardCharsets.UTF_8);
            String line = firstLine(out);
            if (line == null) {
                process.waitFor();
                throw new BrokerExitedException(process.exitValue(), lines(log));
            }
            Matcher matcher = READY.matcher(line);
            if (!matcher.matches()) {
                throw new IOException("unexpected first output line of the broker: '" + line + "'");
            }
            ready = true;
            return new KillableBrokerProcess(process, Integer.parseInt(matcher.group(2)),
                    Long.parseLong(matcher.group(1)), line);
        } finally {
            if (!ready) {
                process.destroyForcibly();
            }
        }
    }

    /** Starts a broker and kills it during or just after startup. */
    static void startAndKill(Path log, long millis, String... options) throws IOException, InterruptedException {
        Process process = launch(log, options);
        try {
            process.waitFor(millis, TimeUnit.MILLISECONDS);
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    private static Process launch(Path log, String... options) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(command());
        command.addAll(serve());
        command.addAll(List.of(options));
        return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.appendTo(log.toFile())).start();
    }

    /** Returns the arguments for a broker that listens only on a free AMQP port. */
    static List<String> serve() {
        return List.of("serve", "--port", "0", "--set", "http.enabled=false");
    }

    /** Returns the command line that runs {@code sluicemq}. */
    public static List<String> command(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(JVM.command());
        command.addAll(List.of(arguments));
        return command;
    }

    /** Returns the command line that runs {@code sluicemq} without the shared AOT cache. */
    public static List<String> uncachedCommand(String... jvmOptions) {
        return JVM.with(List.of(jvmOptions));
    }

    private static String firstLine(BufferedReader out) throws IOException, InterruptedException {
        CompletableFuture<String> line = new CompletableFuture<>();
        Thread.ofVirtual().start(() -> {
            try {
                line.complete(out.readLine());
            } catch (IOException e) {
                line.completeExceptionally(e);
            }
        });
        try {
            return line.get(START_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            throw new IOException("the broker's first line can't be read", e);
        } catch (TimeoutException e) {
            throw new IOException("the broker is not ready after " + START_TIMEOUT_SECONDS + " s", e);
        }
    }

    static List<String> lines(Path log) {
        try (Stream<String> lines = Files.lines(log, StandardCharsets.UTF_8)) {
            return lines.toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    int port() {
        return port;
    }

    /** Returns the address of the HTTP API, which must be enabled. */
    URI httpUri() {
        return URI.create(
                Pattern.compile("http://[0-9.:]+").matcher(readyLine).results().findFirst().orElseThrow().group());
    }

    /** Returns the time from JVM start to readiness. */
    long startMillis() {
        return startMillis;
    }

    long pid() {
        return process.pid();
    }

    boolean isAlive() {
        return process.isAlive();
    }

    /** Sends SIGKILL. */
    void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /** Sends SIGTERM and returns the exit code. Uses the handle, because {@code Process.destroy} closes the streams. */
    int stop() throws IOException, InterruptedException {
        process.toHandle().destroy();
        return awaitExit();
    }

    /** Returns the exit code. */
    int awaitExit() throws IOException, InterruptedException {
        if (!process.waitFor(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new IOException("the broker did not exit within " + STOP_TIMEOUT_SECONDS + " s");
        }
        return process.exitValue();
    }

    /** Kills the process and waits until it has released its data directory. */
    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
