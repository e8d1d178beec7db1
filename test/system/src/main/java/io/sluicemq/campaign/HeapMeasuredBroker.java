package io.sluicemq.campaign;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SluiceMQ;
import io.sluicemq.server.SluiceMQBuilder;
import io.sluicemq.testkit.ChildJvm;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A broker in a child JVM, so that its heap can be measured in isolation. The child prints its port, responds to each
 * input line with its heap usage after GC, and exits at end of input. Not thread-safe.
 */
public final class HeapMeasuredBroker implements AutoCloseable {

    private static final int COLLECTIONS = 3;
    private static final String HTTP = "--http";
    private static final String LOGGING = "-Dlogback.configurationFile=io/sluicemq/campaign/logback.xml";

    private final Process process;
    private final BufferedReader responses;
    private final OutputStream requests;
    private final int port;

    private final int httpPort;

    private HeapMeasuredBroker(Process process, boolean http) throws IOException {
        this.process = process;
        this.responses = process.inputReader(StandardCharsets.UTF_8);
        this.requests = process.getOutputStream();
        this.port = Math.toIntExact(readResponse());
        this.httpPort = http ? Math.toIntExact(readResponse()) : -1;
    }

    /** Starts an in-memory broker. */
    static HeapMeasuredBroker start() throws IOException {
        return start(List.of());
    }

    /** Starts an in-memory broker with HTTP enabled. */
    public static HeapMeasuredBroker startWithHttp() throws IOException {
        return start(List.of(HTTP));
    }

    /** -1 if HTTP is disabled. */
    public int httpPort() {
        return httpPort;
    }

    /** Starts a broker with a data directory and the given paging threshold, in bytes, per address. */
    public static HeapMeasuredBroker start(Map<String, Long> memory) throws IOException {
        List<String> arguments = new ArrayList<>(List.of(Files.createTempDirectory("sluicemq-process-").toString()));
        memory.forEach((address, bytes) -> arguments.addAll(List.of(address, bytes.toString())));
        return start(arguments);
    }

    /** Starts a broker with a data directory and the default configuration. */
    public static HeapMeasuredBroker startWithHeap(int mebibytes) throws IOException {
        return start(mebibytes, List.of(Files.createTempDirectory("sluicemq-process-").toString()));
    }

    private static HeapMeasuredBroker start(List<String> arguments) throws IOException {
        return start(1024, arguments);
    }

    private static HeapMeasuredBroker start(int heapMebibytes, List<String> arguments) throws IOException {
        List<String> options = new ArrayList<>(List.of("-Xmx" + heapMebibytes + "m", LOGGING));
        options.add("-XX:+ExitOnOutOfMemoryError");
        ProcessBuilder builder = ChildJvm.builder(options, HeapMeasuredBroker.class, arguments);
        return new HeapMeasuredBroker(
                builder.redirectError(ProcessBuilder.Redirect.INHERIT).start(),
                arguments.contains(HTTP));
    }

    public BrokerUnderTest broker() {
        return new ExternalBroker("127.0.0.1", port, "guest", "guest", "/");
    }

    /** Heap usage after garbage collection. */
    public long heapBytes() throws IOException {
        requests.write('\n');
        requests.flush();
        return readResponse();
    }

    public long residentBytes() throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc", Long.toString(process.pid()), "status"))) {
            if (line.startsWith("VmRSS:")) {
                return Long.parseLong(line.replaceAll("\\D", "")) << 10;
            }
        }
        throw new IOException("no VmRSS in the process status");
    }

    private long readResponse() throws IOException {
        String line = ChildJvm.readResponse(responses);
        if (line == null) {
            throw new IOException("the broker process exited");
        }
        return Long.parseLong(line);
    }

    @Override
    public void close() {
        try {
            requests.close();
            process.waitFor();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            process.destroyForcibly();
        }
    }

    /** Entry point of the child JVM. */
    public static void main(String[] arguments) throws IOException {
        SluiceMQBuilder builder = SluiceMQ.builder().port(0);
        boolean http = List.of(arguments).contains(HTTP);
        if (http) {
            builder.httpPort(0);
        }
        Path data = arguments.length == 0 || http ? null : Path.of(arguments[0]);
        if (data != null) {
            builder.data(data);
        }
        for (int i = 1; i < arguments.length; i += 2) {
            builder.addressSettings(AddressOptions.match(arguments[i]).maxSizeBytes(Long.parseLong(arguments[i + 1]))
                    .fullPolicy(AddressFullPolicy.PAGE));
        }
        try (SluiceMQ broker = builder.start();
                BufferedReader requests =
                        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            ChildJvm.respond(broker.amqpPort());
            broker.httpUri().ifPresent(uri -> ChildJvm.respond(URI.create(uri).getPort()));
            while (requests.readLine() != null) {
                for (int i = 0; i < COLLECTIONS; i++) {
                    System.gc();
                }
                ChildJvm.respond(ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
            }
        }
        if (data != null) {
            EmbeddedBroker.delete(data);
        }
    }
}
