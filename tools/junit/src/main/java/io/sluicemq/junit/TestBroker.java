package io.sluicemq.junit;

import io.sluicemq.junit.BrokerControl.Request;
import java.net.URI;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The broker of a {@link SluiceMQExtension}: embedded on Java 25, and a child process on older versions. Thread-safe. */
public final class TestBroker {

    /** Current counts, except for {@code published}, which counts since the start. Not an atomic snapshot. */
    public record Counters(
            long connections, long queues, long consumers, long readyMessages, long unsettledMessages,
            long published) {}

    final BrokerControl control;

    private TestBroker(BrokerControl control) {
        this.control = control;
    }

    static TestBroker start(Consumer<TestBrokerOptions> options) {
        boolean embedded = Runtime.version().feature() >= ChildJvmLauncher.MIN_JAVA
                && ChildJvmLauncher.installation() == null
                && TestBroker.class.getClassLoader().getResource("io/sluicemq/server/embedded/SluiceMQ.class") != null;
        BrokerControl control =
                embedded ? new EmbeddedBrokerControl() : new ChildBrokerControl(ChildJvmLauncher.start());
        try {
            options.accept(new TestBrokerOptions(control));
            control.call(Request.START);
            return new TestBroker(control);
        } catch (RuntimeException | Error e) {
            control.stop();
            throw e;
        }
    }

    static EmbeddedBrokerControl requireEmbedded(BrokerControl control) {
        if (control instanceof ChildBrokerControl) {
            throw new IllegalStateException("the embedding API is unavailable, because the broker runs in a child"
                    + " process: use TestBroker and a configuration file, or depend on sluicemq-server with Java 25");
        }
        return (EmbeddedBrokerControl) control;
    }

    /** The URI for local clients, such as {@code amqp://127.0.0.1:40123}, without user and virtual host. */
    public String amqpUri() {
        return control.call(Request.AMQP_URI);
    }

    /** Like {@link #amqpUri()}, with URL-encoded credentials and virtual host. */
    public String amqpUri(String user, String password, String virtualHost) {
        return control.call(Request.AMQP_URI, user, password, virtualHost);
    }

    /** The port of {@link #amqpUri()}, which serves every messaging protocol. */
    public int amqpPort() {
        return URI.create(amqpUri()).getPort();
    }

    /** The HTTP endpoint, such as {@code http://127.0.0.1:40124}; empty if HTTP is disabled. */
    public Optional<String> httpUri() {
        return Optional.of(control.call(Request.HTTP_URI)).filter(uri -> !uri.isEmpty());
    }

    /** The most common counters. */
    public Counters counters() {
        long[] values = Stream.of(control.call(Request.COUNTERS).split(" ", -1)).mapToLong(Long::parseLong).toArray();
        return new Counters(values[0], values[1], values[2], values[3], values[4], values[5]);
    }
}
