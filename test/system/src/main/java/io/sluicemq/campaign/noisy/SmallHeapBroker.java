package io.sluicemq.campaign.noisy;

import io.sluicemq.campaign.EmbeddedBroker;
import io.sluicemq.server.SluiceMQ;
import io.sluicemq.testkit.ChildJvm;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** A broker in a child JVM with the launcher's options and a fixed maximum heap. Exits when its input is closed. */
final class SmallHeapBroker implements AutoCloseable {

    static final String DEFAULT_HOST = "/";
    static final String OTHER_HOST = "other";

    /** A system property with further JVM options for the broker, separated by spaces. */
    private static final String OPTIONS_PROPERTY = "noisy.broker.options";

    private static final String ACCOUNTED_BYTES = "accounted";
    private static final String LIVE_HEAP_BYTES = "heap";
    private static final String FAILED_TASKS = "failed";
    private static final int LOG_LINES = 30;

    private final Path directory;
    private final int heapMebibytes;
    private final List<String> jvmOptions;
    private volatile Process process;
    private int port;
    private String httpUri;

    /** Starts a broker on a new data directory. {@code config} is YAML and may be empty. */
    SmallHeapBroker(int heapMebibytes, String config, String... jvmOptions) throws IOException {
        this.jvmOptions = List.of(jvmOptions);
        this.directory = Files.createTempDirectory("sluicemq-noisy-");
        this.heapMebibytes = heapMebibytes;
        // A fixed loop count makes a seed comparable between machines.
        Files.writeString(directory.resolve("sluicemq.yaml"),
                "io-threads: 2\nvirtual-hosts: [" + DEFAULT_HOST + ", " + OTHER_HOST + "]\n" + config);
        start();
    }

    private void start() throws IOException {
        List<String> options = new ArrayList<>(List.of("-Xmx" + heapMebibytes + "m", "-XX:+ExitOnOutOfMemoryError",
                "-XX:+UseCompactObjectHeaders", "-XX:+DisplayVMOutputToStderr",
                "-Dlogback.configurationFile=io/sluicemq/campaign/logback.xml"));
        options.addAll(jvmOptions);
        if (System.getProperty(OPTIONS_PROPERTY) instanceof String extra) {
            options.addAll(List.of(extra.split(" +")));
        }
        process = ChildJvm.builder(options, SmallHeapBroker.class, List.of(directory.toString()))
                .redirectError(ProcessBuilder.Redirect.appendTo(directory.resolve("broker.log").toFile())).start();
        port = Integer.parseInt(readResponse());
        httpUri = readResponse();
    }

    int port() {
        return port;
    }

    boolean isAlive() {
        return process.isAlive();
    }

    long accountedBytes() throws IOException {
        return request(ACCOUNTED_BYTES);
    }

    /** Heap usage after a full garbage collection. */
    long liveHeapBytes() throws IOException {
        return request(LIVE_HEAP_BYTES);
    }

    /** The number of event loop tasks that have thrown an exception. */
    long failedTasks() throws IOException {
        return request(FAILED_TASKS);
    }

    private long request(String name) throws IOException {
        process.outputWriter().append(name).append('\n').flush();
        return Long.parseLong(readResponse());
    }

    private String readResponse() throws IOException {
        String response = ChildJvm.readResponse(process.inputReader());
        if (response == null) {
            throw new IOException("the broker exited; its log ends with:\n" + logTail());
        }
        return response;
    }

    /** The response of {@code /api/why}, or the reason that there is none. */
    String why() {
        try {
            URLConnection request = URI.create(httpUri).resolve("/api/why").toURL().openConnection();
            request.setReadTimeout(5000);
            request.setRequestProperty("Authorization",
                    "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(StandardCharsets.UTF_8)));
            try (InputStream body = request.getInputStream()) {
                return new String(body.readAllBytes(), StandardCharsets.UTF_8);
            }
        } catch (IOException e) {
            return "unavailable: " + e;
        }
    }

    String logTail() throws IOException {
        List<String> lines = Files.readAllLines(directory.resolve("broker.log"), StandardCharsets.ISO_8859_1);
        return String.join("\n", lines.subList(Math.max(0, lines.size() - LOG_LINES), lines.size()));
    }

    void kill() {
        process.destroyForcibly().onExit().join();
    }

    /** Kills the broker and starts it on the same data directory. Throws if recovery fails. */
    void restart() throws IOException {
        kill();
        start();
    }

    @Override
    public void close() throws IOException {
        kill();
        EmbeddedBroker.delete(directory);
    }

    /** Entry point of the child JVM. */
    public static void main(String[] arguments) {
        Path directory = Path.of(arguments[0]);
        try (SluiceMQ broker = SluiceMQ.builder().config(directory.resolve("sluicemq.yaml"))
                .data(directory.resolve("data")).port(0).httpPort(0).start()) {
            ChildJvm.respond(broker.amqpPort());
            ChildJvm.respond(broker.httpUri().orElseThrow());
            for (String request = IO.readln(); request != null; request = IO.readln()) {
                ChildJvm.respond(switch (request) {
                    case ACCOUNTED_BYTES -> broker.counters().messageBytes();
                    case FAILED_TASKS -> broker.failedTasks();
                    case LIVE_HEAP_BYTES -> {
                        System.gc();
                        // The current usage would include whatever the bystanders have caused since.
                        yield ManagementFactory.getMemoryPoolMXBeans().stream()
                                .filter(pool -> pool.getType() == MemoryType.HEAP)
                                .mapToLong(pool -> pool.getCollectionUsage().getUsed())
                                .sum();
                    }
                    default -> throw new IllegalArgumentException("unknown request: " + request);
                });
            }
        }
    }
}
