package io.sluicemq.junit;

import io.sluicemq.junit.BrokerControl.Request;
import io.sluicemq.server.embedded.SluiceMQBuilder;
import java.nio.file.Path;
import java.util.function.Consumer;

/** The options of a {@link TestBroker}. They mean the same as those of {@link SluiceMQBuilder}. */
public final class TestBrokerOptions {

    private final BrokerControl control;

    TestBrokerOptions(BrokerControl control) {
        this.control = control;
    }

    /** Sets a YAML configuration file, which can hold every setting. The other options override it. */
    public TestBrokerOptions config(Path file) {
        return set(Request.CONFIG, file.toString());
    }

    /** Sets the TCP port. The default is a free one. */
    public TestBrokerOptions port(int port) {
        return set(Request.PORT, Integer.toString(port));
    }

    /** Enables HTTP on this loopback port; 0 picks a free port, available from {@link TestBroker#httpUri}. */
    public TestBrokerOptions httpPort(int port) {
        return set(Request.HTTP_PORT, Integer.toString(port));
    }

    /** Sets the data directory. By default, the broker has a temporary journal, which it deletes when it stops. */
    public TestBrokerOptions data(Path directory) {
        return set(Request.DATA, directory.toString());
    }

    /** Sets the virtual hosts, replacing the default {@code /}. */
    public TestBrokerOptions virtualHosts(String... names) {
        return set(Request.VIRTUAL_HOSTS, names);
    }

    /** Adds a user with access to all virtual hosts. Adding a user disables {@code guest}. */
    public TestBrokerOptions user(String name, String password) {
        return set(Request.USER, name, password);
    }

    /** Gives a previously added user the role {@code monitor}, {@code operator} or {@code administrator}. */
    public TestBrokerOptions role(String name, String role) {
        return set(Request.ROLE, name, role);
    }

    /**
     * Sets options with the embedding API, which needs Java 25 and a dependency on {@code sluicemq-server}.
     *
     * @throws IllegalStateException if the broker runs in a child process
     */
    public TestBrokerOptions embedded(Consumer<SluiceMQBuilder> options) {
        options.accept(TestBroker.requireEmbedded(control).builder);
        return this;
    }

    private TestBrokerOptions set(Request option, String... values) {
        control.call(option, values);
        return this;
    }
}
