package io.sluicemq.server.rabbitmq;

import static java.util.Objects.requireNonNull;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultSaslConfig;
import com.rabbitmq.client.MetricsCollector;
import com.rabbitmq.client.ShutdownSignalException;
import com.rabbitmq.client.impl.AMQConnection;
import com.rabbitmq.client.impl.ConnectionParams;
import com.rabbitmq.client.impl.ForgivingExceptionHandler;
import com.rabbitmq.client.impl.FrameHandler;
import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.Amqp091LinkClient.ChannelListener;
import io.sluicemq.api.link.Amqp091LinkClient.ConnectionListener;
import io.sluicemq.api.link.LinkPeerConfig;
import io.sluicemq.api.link.LinkTlsConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.base.Loop;
import io.sluicemq.base.TrustStores;
import io.sluicemq.base.resource.Share;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One connection of RabbitMQ's client. Its reader thread passes events to the event loop. Thread-safe. */
final class RabbitMqLinkConnection implements Amqp091LinkClient.Connection {

    /** Before JDK 25.0.4, the client's timed waits can block a virtual thread forever (JDK-8373120). */
    static final ThreadFactory THREADS = Thread.ofPlatform().daemon().name("sluicemq-link-", 0).factory();

    private static final Logger LOG = LoggerFactory.getLogger(RabbitMqLinkConnection.class);
    private static final int READ_AHEAD_BYTES = 1 << 20;
    private static final int CLOSE_MILLIS = 2000;

    final LinkPeerConfig peer;
    /** The executors of the channels that have not finished closing. */
    final Set<ExecutorService> channels = ConcurrentHashMap.newKeySet();

    final LargeBodyDiverter bodies = new LargeBodyDiverter();

    private final Share memory;
    private final Loop loop;
    private final ConnectionListener listener;
    /** The bytes that wait for the event loop. Guarded by this. */
    private int readAhead;
    private volatile @Nullable Socket socket;
    private volatile @Nullable Connection connection;
    private volatile boolean closed;

    RabbitMqLinkConnection(LinkPeerConfig peer, Loop loop, ConnectionListener listener, Share memory) {
        this.memory = memory;
        this.peer = peer;
        this.loop = loop;
        this.listener = listener;
    }

    void start(LinkUrl url, String name, int timeoutMillis) {
        THREADS.newThread(() -> {
            try {
                ConnectionFactory factory = factory(url);
                int connectMillis = peer.timeouts().connectMillis();
                factory.setConnectionTimeout(connectMillis == 0 ? timeoutMillis : connectMillis);
                factory.setRequestedHeartbeat(peer.timeouts().heartbeatSeconds());
                factory.setHandshakeTimeout(timeoutMillis);
                factory.setRequestedFrameMax(READ_AHEAD_BYTES);
                factory.setMaxInboundMessageBodySize(READ_AHEAD_BYTES); // also limits a frame
                Connection opened = factory.newConnection(new SameThreadExecutor(), "SluiceMQ " + name);
                connection = opened;
                post(listener::onOpened);
                opened.addShutdownListener(cause -> post(() -> listener.onClosed(describe(cause), false)));
                if (closed) {
                    opened.abort(CLOSE_MILLIS);
                }
            } catch (IOException | TimeoutException | GeneralSecurityException | RuntimeException e) {
                boolean refused = e instanceof AuthenticationFailureException
                        || (e.getCause() instanceof ShutdownSignalException signal && signal.getReason() != null);
                post(() -> listener.onClosed(describe(e), refused));
            }
        }).start();
    }

    private ConnectionFactory factory(LinkUrl url) throws IOException, GeneralSecurityException {
        ConnectionFactory factory = new ConnectionFactory() {
            @Override
            protected AMQConnection createConnection(ConnectionParams params, FrameHandler frames,
                    MetricsCollector metrics) {
                return super.createConnection(params, bodies.wrap(frames), metrics);
            }
        };
        factory.setHost(url.host());
        factory.setPort(url.port());
        factory.setVirtualHost(Objects.requireNonNullElse(peer.virtualHost(), "/"));
        factory.setAutomaticRecoveryEnabled(false);
        factory.setThreadFactory(THREADS);
        factory.setExceptionHandler(new ForgivingExceptionHandler() {
            @Override
            protected void log(String message, Throwable cause) {
                LOG.debug(message, cause); // the link reports the failure
            }
        });
        if (peer.user() != null) {
            factory.setUsername(peer.user());
            factory.setPassword(peer.password());
        } else {
            factory.setSaslConfig(peer.tls().key() == null ? DefaultSaslConfig.ANONYMOUS : DefaultSaslConfig.EXTERNAL);
        }
        if (url.tls()) {
            factory.useSslProtocol(tlsContext(peer.tls()));
        }
        factory.setSocketConfigurator(created -> {
            socket = created;
            created.setTcpNoDelay(true);
            if (created instanceof SSLSocket secure) {
                SSLParameters parameters = secure.getSSLParameters();
                parameters.setEndpointIdentificationAlgorithm("HTTPS");
                parameters.setProtocols(peer.tls().versions().toArray(String[]::new));
                secure.setSSLParameters(parameters);
            }
        });
        return factory;
    }

    private static SSLContext tlsContext(LinkTlsConfig tls) throws IOException, GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(TrustStores.keyManagers(tls.key(), tls.chain()), TrustStores.managers(tls.trusted()), null);
        return context;
    }

    static String describe(Throwable failure) {
        return switch (failure instanceof ShutdownSignalException signal ? signal.getReason() : null) {
            case AMQP.Connection.Close close -> close.getReplyText();
            case AMQP.Channel.Close close -> close.getReplyText();
            case null, default -> failure.getCause() != null
                    ? describe(failure.getCause())
                    : Objects.requireNonNullElse(failure.getMessage(), "the connection was lost");
        };
    }

    void post(Runnable event) {
        try {
            if (!closed) {
                loop.execute(event);
            }
        } catch (RejectedExecutionException e) {
            close(); // the broker has stopped
        }
    }

    /**
     * Blocks the reader thread while the event loop is behind. One reservation always succeeds, so a lack of memory
     * shortens the read-ahead and stops no link. Returns the action that ends the reservation.
     */
    synchronized Runnable reserve(int bytes) {
        while (!closed && readAhead > 0 && (readAhead + bytes > READ_AHEAD_BYTES || memory.headroom() < bytes)) {
            try {
                wait();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the next read fails
                break;
            }
        }
        charge(bytes);
        return () -> charge(-bytes);
    }

    private synchronized void charge(int bytes) {
        if (!closed) {
            readAhead += bytes;
            memory.acquire(bytes);
            notifyAll();
        }
    }

    @Override
    public Amqp091LinkClient.Channel openChannel(ChannelListener channelListener) {
        RabbitMqLinkChannel channel = new RabbitMqLinkChannel(this, channelListener);
        channel.open(requireNonNull(connection));
        return channel;
    }

    @Override
    public synchronized void close() {
        charge(-readAhead);
        closed = true;
        THREADS.newThread(() -> {
            // A peer under a resource alarm does not read, and only closing the socket ends a blocked write.
            try (Socket open = socket) {
                Thread orderly = THREADS.newThread(this::closeOrderly);
                orderly.start();
                if (!orderly.join(Duration.ofMillis(CLOSE_MILLIS)) && open != null) {
                    open.setSoLinger(true, 0);
                }
            } catch (IOException | InterruptedException e) {
                LOG.debug("Cannot close the connection of a link", e);
            }
        }).start();
    }

    private void closeOrderly() {
        channels.forEach(ExecutorService::close);
        if (connection instanceof Connection open) {
            open.abort(CLOSE_MILLIS);
        }
    }

    /** Runs consumers on the reader thread. With a pool, the client would buffer 1,000 deliveries of any size per channel. */
    private static final class SameThreadExecutor extends ThreadPoolExecutor {

        SameThreadExecutor() {
            super(0, 1, 0, TimeUnit.SECONDS, new SynchronousQueue<>());
        }

        @Override
        public void execute(Runnable task) {
            task.run();
        }
    }
}
