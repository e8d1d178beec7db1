package io.sluicemq.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/**
 * A child JVM, which is killed on {@link #close} or when this JVM exits. Its standard error goes to a log file, whose
 * end {@link ChildLogListener} prints if the test fails. One thread at a time may read its standard output; any thread
 * may call the other methods.
 */
public final class ChildJvm implements AutoCloseable {

    /** Disables the optimizing compiler, which costs a short-lived JVM more than it saves. Not for benchmarks. */
    public static final String QUICK_JIT = "-XX:TieredStopAtLevel=1";

    private static final int TAIL_LINES = 40;

    /** The options with which the build limits compilation. A child inherits them. */
    private static final Pattern JIT_OPTION = Pattern.compile("-XX:(TieredStopAtLevel|\\w*Inline\\w*)=\\d+");

    /** For {@link ChildLogListener}. Each thread has its own list, because test classes may run concurrently. */
    static final ThreadLocal<List<ChildJvm>> STARTED = ThreadLocal.withInitial(ArrayList::new);

    private static final Set<Process> RUNNING = ConcurrentHashMap.newKeySet();

    static {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> RUNNING.forEach(Process::destroyForcibly)));
    }

    private final Process process;
    private final Path log;

    /** Kept because a log in a temporary directory is deleted before the test's result is known. */
    private volatile String tailAtClose = "";

    private ChildJvm(Process process, Path log) {
        this.process = process;
        this.log = log;
    }

    /** Returns the command line that runs a main class on this JVM's Java. The caller may append arguments. */
    public static List<String> command(List<String> jvmOptions, String classPath, Class<?> mainClass) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-XX:+DisplayVMOutputToStderr");
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(JIT_OPTION.asMatchPredicate())
                .forEach(command::add);
        command.addAll(jvmOptions);
        command.addAll(List.of("-cp", classPath, mainClass.getName()));
        return command;
    }

    /** Returns the command line of a short-lived JVM with this JVM's class path and logging configuration. */
    public static List<String> command(Class<?> mainClass, String... arguments) {
        List<String> options = List.of("-Xmx128m", "-XX:+UseSerialGC", QUICK_JIT,
                "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
                "-Dlogback.configurationFile=" + System.getProperty("logback.configurationFile", ""));
        List<String> command = command(options, System.getProperty("java.class.path"), mainClass);
        command.addAll(List.of(arguments));
        return command;
    }

    /** Starts a short-lived JVM with this JVM's class path and a {@link #newLog new log}. */
    public static ChildJvm start(Path workingDirectory, Class<?> mainClass, String... arguments) throws IOException {
        return start(new ProcessBuilder(command(mainClass, arguments)).directory(workingDirectory.toFile()), newLog());
    }

    /** Starts a process and appends its standard error to the log. */
    public static ChildJvm start(ProcessBuilder builder, Path log) throws IOException {
        Process process = builder.redirectError(ProcessBuilder.Redirect.appendTo(log.toFile())).start();
        RUNNING.add(process);
        process.onExit().thenAccept(RUNNING::remove);
        ChildJvm child = new ChildJvm(process, log);
        STARTED.get().add(child);
        return child;
    }

    /** Creates an empty file in the checkout's {@code target/child-logs}. */
    public static Path newLog() throws IOException {
        return Files.createTempFile(Files.createDirectories(Checkout.root().resolve("target/child-logs")), "", ".log");
    }

    /** Waits for the next line of standard output; returns null at the end of the stream. */
    public String nextLine() throws IOException {
        FutureTask<String> line = new FutureTask<>(process.inputReader(UTF_8)::readLine);
        Thread.ofPlatform().daemon().start(line);
        try {
            return line.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while reading from process " + pid(), e);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("cannot read from process " + pid(), e);
        }
    }

    /** Writes a line to standard input. */
    public void sendLine(String line) throws IOException {
        process.outputWriter(UTF_8).append(line).append('\n').flush();
    }

    /** Returns the log so far, which includes the output of earlier processes with the same file. */
    public String log() {
        try {
            // Unlike Files.readString, this tolerates a character that is only partly written.
            return new String(Files.readAllBytes(log), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the last lines of the log, even if the file was deleted after {@link #close}. */
    public String logTail() {
        if (!Files.exists(log)) {
            return tailAtClose;
        }
        List<String> lines = log().lines().toList();
        return String.join("\n", lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size()));
    }

    public long pid() {
        return process.pid();
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    /** Sends a signal such as {@code STOP} with the shell's built-in command, which every POSIX system has. */
    public void signal(String name) throws IOException, InterruptedException {
        if (new ProcessBuilder("sh", "-c", "kill -s " + name + " " + pid()).start().waitFor() != 0) {
            throw new IOException("cannot send SIG" + name + " to process " + pid());
        }
    }

    /** Sends SIGTERM through the handle, because {@link Process#destroy} would also close the streams. */
    public void terminate() {
        process.toHandle().destroy();
    }

    /** Sends SIGKILL and waits until the process has exited and so released its files and ports. */
    public void kill() {
        process.destroyForcibly().onExit().join();
    }

    /** Returns whether the process exited within the time. */
    public boolean awaitExit(Duration timeout) throws InterruptedException {
        return process.waitFor(timeout);
    }

    /** Waits for the process to exit. */
    public int exitCode() throws IOException, InterruptedException {
        if (!awaitExit(TestDeadline.DURATION)) {
            throw new IOException("process " + pid() + " did not exit within " + TestDeadline.SECONDS + " s");
        }
        return process.exitValue();
    }

    @Override
    public void close() {
        kill();
        tailAtClose = logTail();
    }

    @Override
    public String toString() {
        return "process " + pid() + " (" + log + ")";
    }
}
