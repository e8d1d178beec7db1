package io.sluicemq.bench;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.impl.ForgivingExceptionHandler;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Opens and closes a benchmark's AMQP 0-9-1 connections. Not thread-safe; listeners run on library threads. */
final class BenchmarkConnectionFactory implements AutoCloseable {

    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;
    private static final int RPC_TIMEOUT_MILLIS = 20_000;
    private static final int CLOSE_TIMEOUT_MILLIS = 2_000;

    private final BenchmarkConfig plan;
    private final FirstFailureRecorder failure;
    private final ConnectionFactory factory;
    private final List<Connection> open = new ArrayList<>();
    private final AtomicLong blockedEvents = new AtomicLong();
    private final AtomicInteger blockedNow = new AtomicInteger();
    private volatile boolean closing;

    BenchmarkConnectionFactory(BenchmarkConfig plan, FirstFailureRecorder failure) throws BenchmarkException {
        this.plan = plan;
        this.failure = failure;
        this.factory = new ConnectionFactory();
        try {
            factory.setUri(plan.uri());
            if (plan.trust() != null) {
                // By default the client trusts any certificate, which would expose the password.
                factory.useSslProtocol(plan.trust());
                factory.enableHostnameVerification();
            }
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new BenchmarkException("--uri: " + FirstFailureRecorder.reason(e), e);
        }
        factory.setConnectionTimeout(CONNECT_TIMEOUT_MILLIS);
        factory.setHandshakeTimeout(RPC_TIMEOUT_MILLIS);
        factory.setChannelRpcTimeout(RPC_TIMEOUT_MILLIS);
        factory.setShutdownTimeout(CLOSE_TIMEOUT_MILLIS);
        // Fail on connection loss: measurements across a reconnect are meaningless.
        factory.setAutomaticRecoveryEnabled(false);
        factory.setTopologyRecoveryEnabled(false);
        factory.setExceptionHandler(new FailureReporter());
        if (plan.dispatch() == CallbackDispatchMode.DIRECT) {
            factory.setSharedExecutor(new DirectExecutor());
        }
        if (plan.io() == ClientIoMode.NETTY) {
            factory.netty();
        }
    }

    /** Returns null if the broker has no AMQP 0-9-1, in which case it must create the queues on first use. */
    @Nullable
    Connection connectIfSupported(String name) {
        try {
            return connect(name);
        } catch (BenchmarkException e) {
            return null;
        }
    }

    Connection connect(String name) throws BenchmarkException {
        Connection connection;
        try {
            connection = factory.newConnection("sluicemq-bench " + name);
        } catch (IOException | TimeoutException e) {
            throw new BenchmarkException(
                    "cannot connect to " + plan.displayUri() + ": " + FirstFailureRecorder.reason(e), e);
        }
        open.add(connection);
        connection.addShutdownListener(signal -> {
            if (!closing && !signal.isInitiatedByApplication()) {
                failure.report("the connection of " + name + " was lost: " + FirstFailureRecorder.reason(signal),
                        signal);
            }
        });
        connection.addBlockedListener(_ -> {
            blockedEvents.incrementAndGet();
            blockedNow.incrementAndGet();
        }, blockedNow::decrementAndGet);
        return connection;
    }

    long blockedEvents() {
        return blockedEvents.get();
    }

    int blockedNow() {
        return blockedNow.get();
    }

    /** Stops treating closed connections as failures. */
    void beginShutdown() {
        closing = true;
    }

    @Override
    public void close() {
        beginShutdown();
        for (Connection connection : open.reversed()) {
            connection.abort(CLOSE_TIMEOUT_MILLIS);
        }
        open.clear();
    }

    /** Fails the run on errors that the library would only log. */
    private final class FailureReporter extends ForgivingExceptionHandler {
        @Override
        public void handleUnexpectedConnectionDriverException(Connection connection, Throwable error) {
            log("the connection to the broker was lost", error);
        }

        @Override
        protected void log(String message, Throwable error) {
            if (!closing) {
                failure.report(message + ": " + FirstFailureRecorder.reason(error), error);
            }
        }
    }

    /** Runs tasks on the calling thread, which for deliveries is the socket reader. */
    private static final class DirectExecutor extends ThreadPoolExecutor {
        DirectExecutor() {
            super(0, 1, 0, TimeUnit.SECONDS, new SynchronousQueue<>());
        }

        @Override
        public void execute(Runnable task) {
            task.run();
        }
    }
}
