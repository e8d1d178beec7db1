package io.sluicemq.harness;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.metadata.config.LimitConfigKeys;
import io.sluicemq.metadata.config.StorageConfigKeys;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.server.InternalBrokerBuilder;
import io.sluicemq.testkit.BrokerBarrier;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.FreePorts;
import io.sluicemq.testkit.PagingFault;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.function.UnaryOperator;

/** A SluiceMQ in this JVM, with a free port and a captured log. Its data directory is temporary by default. */
public final class EmbeddedBroker implements BrokerUnderTest {

    private final UnaryOperator<InternalBrokerBuilder> settings;
    private final BrokerWarningLog log = BrokerWarningLog.listen();

    /** Null if the caller owns the directory. */
    private final Path temporaryData;

    private volatile InternalBroker broker;

    private EmbeddedBroker(UnaryOperator<InternalBrokerBuilder> settings, Path temporaryData) {
        this.settings = settings;
        this.temporaryData = temporaryData;
        try {
            broker = settings.apply(InternalBroker.builder().port(FreePorts.next())).start();
        } catch (RuntimeException e) {
            log.close();
            throw e;
        }
    }

    /**
     * Starts a broker that allows anonymous logins. Its handshake timeout outlasts a test, so it cannot cause a disconnect
     * that the test expects for another reason.
     */
    public static EmbeddedBroker start() {
        return start(builder -> builder.anonymousLogin(true).httpPort(0)
                .limit(LimitConfigKeys.HANDSHAKE_TIMEOUT, TestDeadline.WHOLE_TEST));
    }

    public static EmbeddedBroker start(UnaryOperator<InternalBrokerBuilder> settings) {
        try {
            Path data = Files.createTempDirectory("sluicemq-embedded-");
            return new EmbeddedBroker(builder -> settings.apply(builder.data(data)), data);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Uses 4 MiB journal segments, so that a short-lived broker does not zero-fill 128 MiB at startup. */
    public static EmbeddedBroker startSmall(UnaryOperator<InternalBrokerBuilder> settings) {
        return start(builder -> settings.apply(builder.storage(StorageConfigKeys.SEGMENT_SIZE, 4L << 20)));
    }

    /** Starts a broker on a data directory that the caller owns and that outlives the broker. */
    public static EmbeddedBroker start(Path data, UnaryOperator<InternalBrokerBuilder> settings) {
        return new EmbeddedBroker(builder -> settings.apply(builder.data(data)), null);
    }

    /** Stops the broker and starts it on the same port and data directory. */
    public void restart() {
        int port = port();
        broker.close();
        broker = settings.apply(InternalBroker.builder()).port(port).start();
    }

    /** Returns the embedding API of the running broker. A restart replaces it. */
    public InternalBroker server() {
        return broker;
    }

    /** Drains the event loops and the journal, and expires the management caches. See {@link BrokerBarrier}. */
    public void barrier() {
        BrokerBarrier.await(broker);
    }

    public BrokerCounters counters() {
        return broker.counters();
    }

    /** Replaces all address settings. */
    public void addressSettings(List<AddressOptions> settings) {
        broker.addressSettings(settings);
    }

    /** Returns the state of an address. Takes 250 ms. */
    public AddressView address(String name) {
        return broker.addressStates().stream().filter(each -> each.address().equals(name)).findFirst().orElseThrow();
    }

    /** Lets the transient messages of an existing queue raise a memory alarm. */
    public PagingFault refusePaging(String queue) {
        return PagingFault.inject(broker, queue);
    }

    /** Sends a DELETE request for a path below {@code /api/queues/%2F/}. Only operators may change internal queues. */
    public void deleteAsOperator(String path) throws IOException {
        operatorRequest("DELETE", path).getInputStream().close();
    }

    /** Makes all delayed messages of a queue due, so that a test need not race against their delay. */
    public void deliverAsOperator(String queue) throws IOException {
        HttpURLConnection request = operatorRequest("POST", queue + "/deliver");
        request.setRequestProperty("Content-Type", "application/json");
        request.setDoOutput(true);
        request.getOutputStream().write("{}".getBytes(StandardCharsets.UTF_8));
        request.getInputStream().close();
    }

    private HttpURLConnection operatorRequest(String method, String path) throws IOException {
        HttpURLConnection request = (HttpURLConnection) URI.create(broker.httpUri().orElseThrow())
                .resolve("/api/queues/%2F/" + path).toURL().openConnection();
        request.setRequestMethod(method);
        request.setRequestProperty("Authorization",
                "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(StandardCharsets.UTF_8)));
        return request;
    }

    public long failedTasks() {
        return broker.failedTasks();
    }

    public BrokerWarningLog log() {
        return log;
    }

    @Override
    public int port() {
        return broker.amqpPort();
    }

    @Override
    public void close() {
        broker.close();
        log.close();
        try {
            if (temporaryData != null) {
                FileTrees.delete(temporaryData);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        return "an embedded SluiceMQ at " + describe();
    }
}
