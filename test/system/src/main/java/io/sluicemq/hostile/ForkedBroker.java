package io.sluicemq.hostile;

import io.sluicemq.server.SluiceMQ;
import io.sluicemq.server.SluiceMQBuilder;
import io.sluicemq.testkit.ChildJvm;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Runs a broker in a child JVM ({@link #main}) with a chosen heap size, and queries its statistics. */
public final class ForkedBroker implements AutoCloseable {

    private static final Pattern COLLECTOR = Pattern.compile("-XX:\\+Use\\w+GC");

    private final Process process;
    private final BufferedReader responses;
    private final Path log;
    private final int port;

    private ForkedBroker(Process process, Path log) throws IOException {
        this.process = process;
        this.log = log;
        this.responses = process.inputReader(StandardCharsets.UTF_8);
        this.port = Integer.parseInt(request(null));
    }

    /**
     * Starts a broker with JVM flags such as {@code -Xmx256m}. Uses the serial collector unless a flag overrides it.
     */
    public static ForkedBroker start(String... flags) throws IOException {
        Path log = Files.createTempFile("hosted-broker", ".log");
        List<String> options = new ArrayList<>();
        if (Stream.of(flags).noneMatch(COLLECTOR.asMatchPredicate())) {
            options.add("-XX:+UseSerialGC");
        }
        options.add("-Dlogback.configurationFile=io/sluicemq/hostile/logback.xml");
        options.addAll(List.of(flags));
        return new ForkedBroker(
                ChildJvm.builder(options, ForkedBroker.class, List.of()).redirectError(log.toFile()).start(), log);
    }

    /** The broker's counters as text, its internal errors, and its heap and direct memory use after a GC. */
    public record Stats(String counters, long failedTasks, long heapBytes, long directBytes) {}

    /** Triggers a garbage collection and returns the statistics. */
    public Stats stats() throws IOException {
        String[] parts = request("numbers").split("\\|");
        return new Stats(
                parts[3], Long.parseLong(parts[0]), Long.parseLong(parts[1]), Long.parseLong(parts[2]));
    }

    public int port() {
        return port;
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() {
        process.destroyForcibly().onExit().join();
    }

    public boolean alive() {
        return process.isAlive();
    }

    public List<String> log() throws IOException {
        return Files.readAllLines(log);
    }

    private String request(String command) throws IOException {
        if (command != null) {
            process.outputWriter(StandardCharsets.UTF_8).append(command).append('\n').flush();
        }
        String response = ChildJvm.readResponse(responses);
        if (response == null) {
            throw new AssertionError("the broker process exited:\n" + String.join("\n", log()));
        }
        return response;
    }

    @Override
    public void close() throws IOException {
        process.destroy();
        try {
            if (!process.waitFor(15, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Files.deleteIfExists(log);
    }

    /**
     * Prints the port, then one line of statistics per input line until end of input. The optional system property
     * {@code hosted.data} sets the data directory.
     */
    public static void main(String[] args) throws IOException {
        SluiceMQBuilder builder = SluiceMQ.builder().port(0);
        String data = System.getProperty("hosted.data");
        if (data != null) {
            builder.data(Path.of(data));
        }
        try (SluiceMQ broker = builder.start();
                BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            ChildJvm.respond(broker.amqpPort());
            while (in.readLine() != null) {
                System.gc();
                ChildJvm.respond(broker.failedTasks() + "|"
                        + ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() + "|" + directBytes() + "|"
                        + broker.counters() + " " + broker.listenerCounters());
            }
        }
    }

    private static long directBytes() {
        return io.netty.buffer.PooledByteBufAllocator.DEFAULT.metric().usedDirectMemory();
    }
}
