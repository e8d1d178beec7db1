package io.sluicemq.junit;

import io.sluicemq.server.SluiceMQ;
import io.sluicemq.server.SluiceMQBuilder;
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
 * Runs a broker for JUnit tests, by default in memory on a free port. One broker serves a test class and its nested
 * classes; if the extension is an instance field, each test gets its own.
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
 * <p>Resolves parameters of type {@link SluiceMQ} or annotated with {@link AmqpUri}. Prints the broker's counters to
 * standard error when a test fails. Thread-safe: the broker runs while any test context is active.
 */
public final class SluiceMQExtension
        implements BeforeAllCallback,
        BeforeEachCallback,
        AfterTestExecutionCallback,
        AfterEachCallback,
        AfterAllCallback,
        ParameterResolver {

    private final Consumer<SluiceMQBuilder> options;
    private final Set<String> activeContexts = new HashSet<>();
    private @Nullable SluiceMQ broker;

    /** Uses the default options; for {@code @ExtendWith}. */
    public SluiceMQExtension() {
        this(builder -> {});
    }

    private SluiceMQExtension(Consumer<SluiceMQBuilder> options) {
        this.options = options;
    }

    /**
     * Uses custom options; for {@code @RegisterExtension}.
     *
     * @param options called before each start with a builder whose port is 0
     */
    public static SluiceMQExtension with(Consumer<SluiceMQBuilder> options) {
        return new SluiceMQExtension(options);
    }

    /** Returns the broker; throws {@link IllegalStateException} if it is not running. */
    public synchronized SluiceMQ broker() {
        if (broker == null) {
            throw new IllegalStateException(
                    "the broker runs only during the tests that its extension was registered for");
        }
        return broker;
    }

    /** {@link SluiceMQ#amqpUri()} of the broker. */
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
            SluiceMQBuilder builder = SluiceMQ.builder().port(0);
            options.accept(builder);
            broker = builder.start();
        }
        activeContexts.add(context.getUniqueId());
    }

    private synchronized void leave(ExtensionContext context) {
        if (activeContexts.remove(context.getUniqueId()) && activeContexts.isEmpty()) {
            SluiceMQ last = broker();
            broker = null;
            last.stop();
        }
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        if (context.getExecutionException().isPresent()) {
            System.err.println(
                    context.getDisplayName() + " failed; " + broker().amqpUri() + " has " + broker().counters());
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == SluiceMQ.class
                || parameter.isAnnotated(AmqpUri.class) && (type == String.class || type == URI.class);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        SluiceMQ running;
        try {
            running = broker();
        } catch (IllegalStateException e) {
            throw new ParameterResolutionException(String.valueOf(e.getMessage()), e);
        }
        Class<?> type = parameter.getParameter().getType();
        if (type == SluiceMQ.class) {
            return running;
        }
        return type == URI.class ? URI.create(running.amqpUri()) : running.amqpUri();
    }
}
