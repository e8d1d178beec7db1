package io.sluicemq.server;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A child JVM with this JVM's class path, killed on close. Its output is read as it arrives. */
public final class JavaProcess implements AutoCloseable {

    private static final long TIMEOUT_SECONDS = 60;

    private final Process process;
    private final BufferedReader out;
    private final StringBuilder soFar = new StringBuilder();
    private final CompletableFuture<String> err;

    private JavaProcess(Process process) {
        this.process = process;
        this.out = process.inputReader(StandardCharsets.UTF_8);
        this.err = CompletableFuture.supplyAsync(() -> readAll(process.errorReader(StandardCharsets.UTF_8)),
                task -> Thread.ofVirtual()
                        .start(task));
    }

    public static JavaProcess start(Path workingDir, Class<?> mainClass, String... args) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx128m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                "-Dlogback.configurationFile=" + System.getProperty("logback.configurationFile", ""),
                "-cp",
                System.getProperty("java.class.path"),
                mainClass.getName()));
        command.addAll(List.of(args));
        return new JavaProcess(
                new ProcessBuilder(command).directory(workingDir.toFile()).start());
    }

    /** Waits for the next line of standard output; null at end of stream. */
    public String nextLine() throws IOException {
        return out.readLine();
    }

    public long pid() {
        return process.pid();
    }

    /** Sends SIGTERM through the handle, because {@link Process#destroy} would also close the streams. */
    public void terminate() {
        process.toHandle().destroy();
    }

    /** Sends SIGKILL. */
    public void kill() {
        process.toHandle().destroyForcibly();
    }

    /** Waits for the process to exit. */
    public int exitCode() throws InterruptedException, TimeoutException {
        if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new TimeoutException("process " + process.pid() + " is still there after " + TIMEOUT_SECONDS + " s");
        }
        return process.exitValue();
    }

    /** Waits for the process to exit and returns its standard error. */
    public String err() {
        return err.join();
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }

    /** Waits until standard error contains the text. */
    public void awaitErr(String text) throws InterruptedException, TimeoutException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        synchronized (soFar) {
            while (soFar.indexOf(text) < 0) {
                long left = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
                if (left <= 0) {
                    throw new TimeoutException("'" + text + "' is not in: " + soFar);
                }
                soFar.wait(left);
            }
        }
    }

    private String readAll(BufferedReader reader) {
        try (reader) {
            for (int c = reader.read(); c >= 0; c = reader.read()) {
                synchronized (soFar) {
                    soFar.append((char) c);
                    soFar.notifyAll();
                }
            }
            synchronized (soFar) {
                return soFar.toString();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
