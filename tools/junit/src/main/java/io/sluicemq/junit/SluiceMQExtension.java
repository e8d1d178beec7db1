package io.sluicemq.junit;

import java.net.URI;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Runs a broker for JUnit tests, by default with a temporary journal and a free port. One broker serves a test class
 * and its nested classes; if the extension is an instance field, each test gets its own.
 *
 * <pre>{@code
 * @ExtendWith(SluiceMQExtension.class)
 * class OrdersTest {
 *     @Test
 *     void shouldTakeAnOrder(@AmqpUri String uri) { ... }
 * }
 *
 * class UsersTest {
 *     @RegisterExtension
 *     static final SluiceMQExtension BROKER = SluiceMQExtension.with(broker -> broker.user("ann", "secret"));
 *
 *     @Test
 *     void shouldLogIn() { connect(BROKER.broker().amqpUri("ann", "secret", "/")); }
 * }
 * }</pre>
 *
 * <p>The broker is a child process with its own libraries, which needs an installed Java 25. It is embedded instead if
 * the tests run on Java 25 and depend on {@code sluicemq-server}. The
 * system property {@code sluicemq.home} selects a child process that uses the libraries of that installation.
 *
 * <p>Resolves parameters that have the type {@link TestBroker} or the annotation {@link AmqpUri}, and, for an embedded
 * broker, the type {@link io.sluicemq.server.embedded.SluiceMQ}. Prints the broker's counters to standard error when a test fails.
 * Thread-safe: the broker runs while any test context is active.
 */
public final class SluiceMQExtension
        implements BeforeAllCallback,
        BeforeEachCallback,
        AfterTestExecutionCallback,
        AfterEachCallback,
        AfterAllCallback,
        ParameterResolver {

    /** A name, because Java 17 cannot load the class. */
    private static final String EMBEDDED_TYPE = "io.sluicemq.server.embedded.SluiceMQ";

    private final Consumer<TestBrokerOptions> options;
    private final Set<String> activeContexts = new HashSet<>();
    private @Nullable TestBroker broker;

    /** Uses the default options; for {@code @ExtendWith}. */
    public SluiceMQExtension() {
        this(defaults -> {});
    }

    private SluiceMQExtension(Consumer<TestBrokerOptions> options) {
        this.options = options;
    }

    /**
     * Uses custom options; for {@code @RegisterExtension}.
     *
     * @param options called before each start
     */
    public static SluiceMQExtension with(Consumer<TestBrokerOptions> options) {
        return new SluiceMQExtension(options);
    }

    /** Returns the broker; throws {@link IllegalStateException} if it is not running. */
    public synchronized TestBroker broker() {
        if (broker == null) {
            throw new IllegalStateException(
                    "the broker runs only during the tests that its extension was registered for");
        }
        return broker;
    }

    /** {@link TestBroker#amqpUri()} of the broker. */
    public String amqpUri() {
        return broker().amqpUri();
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        enter(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        enter(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        leave(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        leave(context);
    }

    private synchronized void enter(ExtensionContext context) {
        if (broker == null) {
            broker = TestBroker.start(options);
        }
        activeContexts.add(context.getUniqueId());
    }

    private synchronized void leave(ExtensionContext context) {
        if (activeContexts.remove(context.getUniqueId()) && activeContexts.isEmpty()) {
            TestBroker last = broker();
            broker = null;
            last.control.stop();
        }
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        if (context.getExecutionException().isPresent()) {
            System.err.println(context.getDisplayName() + " failed; " + broker().amqpUri() + " has "
                    + broker().control.call(BrokerControl.Request.DESCRIBE_COUNTERS));
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == TestBroker.class || type.getName().equals(EMBEDDED_TYPE)
                || parameter.isAnnotated(AmqpUri.class) && (type == String.class || type == URI.class);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        TestBroker running;
        try {
            running = broker();
        } catch (IllegalStateException e) {
            throw new ParameterResolutionException(String.valueOf(e.getMessage()), e);
        }
        Class<?> type = parameter.getParameter().getType();
        if (type.getName().equals(EMBEDDED_TYPE)) {
            return TestBroker.requireEmbedded(running.control).broker();
        }
        if (type == TestBroker.class) {
            return running;
        }
        return type == URI.class ? URI.create(running.amqpUri()) : running.amqpUri();
    }
}
