package io.sluicemq.server;

import io.sluicemq.api.Protocol;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ServerAdmin.ListenerView;
import io.sluicemq.api.admin.StorageWarning;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.broker.config.BrokerConfig;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.broker.recovery.RecoveredBrokerState;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.console.ConsoleHttpRoutes;
import io.sluicemq.management.http.AdminSocketHandler;
import io.sluicemq.management.http.HttpApi;
import io.sluicemq.management.http.HttpOptions;
import io.sluicemq.management.http.HttpRoute;
import io.sluicemq.management.http.HttpServer;
import io.sluicemq.management.metrics.HealthHttpRoutes;
import io.sluicemq.management.metrics.MetricsHttpRoutes;
import io.sluicemq.server.config.HttpConfig;
import io.sluicemq.server.config.LimitsConfig;
import io.sluicemq.server.config.ListenerConfig;
import io.sluicemq.server.config.ListenerConfigKeys;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.StorageConfigKeys;
import io.sluicemq.server.config.TlsConfig;
import io.sluicemq.server.data.DataDirectory;
import io.sluicemq.server.data.DataDirectoryException;
import io.sluicemq.server.data.JournalLoader;
import io.sluicemq.server.data.SegmentQuarantine;
import io.sluicemq.server.users.UserRegistry;
import io.sluicemq.store.JournalState;
import io.sluicemq.transport.ListenException;
import io.sluicemq.transport.ListenerOptions;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.SocketIoBackend;
import io.sluicemq.transport.TcpListener;
import io.sluicemq.transport.TlsServerContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts, connects and stops the components of one broker. Thread-safe: components are assigned only during startup. */
final class BrokerRuntime {

    private static final Logger LOG = LoggerFactory.getLogger(BrokerRuntime.class);

    /** Time for clients to complete the close handshake. */
    private static final Duration CONNECTION_CLOSE_TIMEOUT = Duration.ofSeconds(4);

    /** Additional time to force the remaining connections closed. */
    private static final Duration FORCE_CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private static final Duration CHECKPOINT_TIMEOUT = Duration.ofSeconds(4);

    private static final Duration JOURNAL_CLOSE_TIMEOUT = Duration.ofSeconds(4);

    /** An event loop that does not respond within this time is considered stuck. */
    private static final Duration LIVENESS_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(30);

    private final ReloadableConfig.LoadedConfig started;
    private final TaskFailureHandler failures = new TaskFailureHandler();
    private final CompletableFuture<String> failure = new CompletableFuture<>();
    private final Map<String, TcpListener> listeners = new LinkedHashMap<>();
    /** Null for an in-memory broker, as are the next three fields. */
    private DataDirectory data;
    private RecoveredBrokerState store;
    private SegmentQuarantine quarantine;
    private AdminSocket admin;
    private NettyLoopGroup loops;
    private BrokerEngine engine;
    private UserRegistry users;
    private ConfigReloader reloader;
    private LinkRuntime links;
    /** Null if HTTP is disabled, as is the next field. */
    private HttpServer http;
    private MetricsHttpRoutes metrics;
    private volatile boolean stopped;

    private BrokerRuntime(ReloadableConfig.LoadedConfig started) {
        this.started = started;
    }

    static BrokerRuntime start(ReloadableConfig.LoadedConfig loaded) {
        BrokerRuntime runtime = new BrokerRuntime(loaded);
        try {
            runtime.open(loaded.config());
        } catch (RuntimeException | Error e) {
            runtime.release(false); // a failed start has nothing to checkpoint
            throw e;
        }
        runtime.warnIfOnlyGuest();
        warnIfKeysReadable(loaded.config());
        loaded.tls().forEach(ConfigReloader::warnIfExpiring);
        runtime.stopOnFailure();
        return runtime;
    }

    /** A transaction that filled the journal would block its own producer and could never end. */
    private long maxTransactionBytes(ServerConfig config) {
        long configured = config.limits().maxTransactionSize();
        long storage = config.storage().maxSize();
        boolean capped = store != null && storage != StorageConfigKeys.NO_MAX_SIZE;
        return capped ? Math.min(configured, storage / 2) : configured;
    }

    private void open(ServerConfig config) {
        openStorage(config);
        loops = new NettyLoopGroup(config.ioThreads(), SocketIoBackend.preferred(), failures, config.maxReadDelay());
        ProtocolFactory factory = new ProtocolFactory(config, () -> links.engine());
        BrokerConfig brokerConfig = new BrokerConfig(config.virtualHosts(), config.limits().messageMemory())
                .withFormats(factory.formats())
                .withMaxTransactionBytes(maxTransactionBytes(config))
                .withTransactionTimeoutMillis(config.limits().transactionTimeout().toMillis())
                .withAddressSettings(config.addressSettings())
                .withVirtualHostLimits(config.virtualHostLimits())
                .withFilters(ProtocolFactory::selector);
        engine = new BrokerEngine(brokerConfig, loops.all(), store, state -> {
            if (state.kind() == JournalState.Kind.FAILED) {
                failure.complete(state.reason());
            }
        });
        engine.hostLimits(config.hostLimits());
        engine.topologyMemory().limit(config.limits().topologyMemory());
        engine.connectionMemory().limit(config.limits().connectionMemory());
        List<Runnable> usersChanged = new CopyOnWriteArrayList<>(List.of(engine::accessChanged));
        users = new UserRegistry(config, started.stored(), started.users(), () -> usersChanged.forEach(Runnable::run));
        reloader = new ConfigReloader(this, started);
        FailureCountingAuthenticator authenticator = new FailureCountingAuthenticator(users.authenticator());
        BrokerAdmin operations = engine.operations(ProtocolFactory::toMessage);
        links = new LinkRuntime(engine, operations, authenticator, loops, factory);
        links.apply(started.links()); // the queues of static bridges must exist before clients publish
        List<Protocol> protocols = factory.create(engine, authenticator);
        for (ListenerConfig listener : config.listeners()) {
            listeners.put(listener.name(), openListener(listener, protocols, config.limits()));
        }
        LocalServerAdmin server = new LocalServerAdmin(this, authenticator, engine.homeLoop(), operations,
                new ServerMetricsCollector(loops, failures, listeners, authenticator, store, config.data()));
        openHttp(operations, server);
        if (http != null) {
            usersChanged.add(http::onUsersChanged);
        }
        openAdminSocket(operations, server);
    }

    private void openStorage(ServerConfig config) {
        if (config.data() == null) {
            return;
        }
        try {
            data = DataDirectory.open(config.data());
            store = JournalLoader.open(data, config.storage(), config.virtualHosts(), config.limits());
            quarantine = SegmentQuarantine.watch(data, store.journal());
        } catch (DataDirectoryException e) {
            throw new StartupException(e.getMessage() + (e.isInUse() ? " (choose another with --data)" : ""), e);
        }
    }

    private TcpListener openListener(ListenerConfig listener, List<Protocol> protocols, LimitsConfig limits) {
        ListenerOptions defaults = ListenerOptions.of(listener.address().host(), listener.address().port());
        ListenerOptions options = defaults.withLimits(limits.maxConnections(), limits.maxUnauthenticatedConnections())
                .withTimeouts(limits.handshakeTimeout(), defaults.closeTimeout())
                .withTls(started.tls().get(listener.name()));
        try {
            return TcpListener.open(loops, protocols, options);
        } catch (ListenException e) {
            String hint = e.getMessage().endsWith("in use")
                    ? " (change " + (listener.name().equals(ListenerConfigKeys.DEFAULT_LISTENER) ? "--port or " : "")
                            + "listeners." + listener.name() + ".port)"
                    : "";
            throw new StartupException(e.getMessage() + hint, e);
        }
    }

    private void openHttp(BrokerAdmin operations, LocalServerAdmin server) {
        HttpConfig config = config().http();
        if (!config.enabled()) {
            return;
        }
        HttpOptions options = HttpOptions.of(config.address().host(), config.address().port());
        options = options.withLimits(config.maxConnections(), options.maxRequests(), config.maxRequestSize())
                .withTimeouts(config.requestTimeout(), options.responseTimeout())
                .withTls(started.httpTls() == null ? null : toHttpTls(started.httpTls()));
        metrics = new MetricsHttpRoutes(operations, server, config.metrics());
        Duration timeout = options.responseTimeout();
        try {
            http = HttpServer.open(options, () -> {
                List<HttpRoute> routes = new ArrayList<>(metrics.routes());
                routes.addAll(new HealthHttpRoutes(operations, server, LIVENESS_TIMEOUT).routes());
                routes.addAll(ConsoleHttpRoutes.routes());
                return new HttpApi(operations, server, routes, timeout);
            });
        } catch (IOException e) {
            throw new StartupException(
                    "cannot listen on " + config.address() + " for HTTP: " + e.getMessage()
                            + " (change http.port, or set http.enabled=false)",
                    e);
        }
    }

    void replaceHttpTls(TlsServerContext tls) {
        http.tls(toHttpTls(tls));
    }

    private static HttpOptions.Tls toHttpTls(TlsServerContext tls) {
        return new HttpOptions.Tls(tls.context(), tls.versions());
    }

    /** A failure is not fatal: the broker works without the socket. */
    private void openAdminSocket(BrokerAdmin operations, LocalServerAdmin server) {
        if (data == null) {
            return;
        }
        try {
            admin = AdminSocket.open(
                    data.path(), new AdminSocketHandler(operations, server, () -> LocalServerAdmin.reloadUsers(users)));
        } catch (IOException e) {
            LogEvent.ADMIN_SOCKET_MISSING.log(LOG,
                    "Cannot open admin socket {}; commands such as 'sluicemq why' are unavailable: {}",
                    data.path().resolve(AdminSocket.FILE), e.getMessage());
        }
    }

    /** After a journal failure the broker can no longer guarantee durability, so it stops. */
    private void stopOnFailure() {
        failure.thenAccept(reason -> {
            LogEvent.STOPPING_AFTER_JOURNAL_FAILURE.log(LOG, "Stopping the broker because the journal failed: {}",
                    reason);
            Thread.ofPlatform().name("sluicemq-stop").start(this::stop);
        });
    }

    private void warnIfOnlyGuest() {
        boolean open = listeners.values().stream()
                .anyMatch(listener -> !listener.address().getAddress().isLoopbackAddress());
        if (open && users.hasOnlyGuest()) {
            LogEvent.NO_REMOTE_USERS.log(LOG,
                    "Remote clients cannot log in: no users are configured and guest is restricted to loopback");
        }
    }

    private static void warnIfKeysReadable(ServerConfig config) {
        for (ListenerConfig listener : config.listeners()) {
            if (listener.tls() != null && isWorldReadable(listener.tls().key())) {
                LogEvent.KEY_READABLE.log(LOG, "TLS private key {} of listener {} is world-readable",
                        listener.tls().key(), listener.name());
            }
        }
        TlsConfig http = config.http().tls();
        if (config.http().enabled() && http != null && isWorldReadable(http.key())) {
            LogEvent.KEY_READABLE.log(LOG, "TLS private key {} for HTTP is world-readable", http.key());
        }
    }

    /** Returns false if the permissions cannot be determined. */
    private static boolean isWorldReadable(Path file) {
        try {
            return Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ);
        } catch (IOException | UnsupportedOperationException e) {
            LOG.debug("Cannot read the file permissions of {}: {}", file, e.toString());
            return false;
        }
    }

    ServerConfig config() {
        return started.config();
    }

    boolean isStopped() {
        return stopped;
    }

    BrokerEngine engine() {
        return engine;
    }

    UserRegistry users() {
        return users;
    }

    LinkRuntime links() {
        return links;
    }

    ConfigReloader reloader() {
        return reloader;
    }

    Map<String, TcpListener> listeners() {
        return listeners;
    }

    CompletableFuture<String> failure() {
        return failure.copy();
    }

    List<StorageWarning> storageWarnings() {
        return quarantine == null ? List.of() : quarantine.warnings();
    }

    long failedTasks() {
        return failures.count();
    }

    /** All listeners, then HTTP, with the configured host and the bound port. */
    List<ListenerView> listenerViews() {
        List<ListenerView> views = new ArrayList<>();
        config().listeners().forEach(each -> views.add(new ListenerView(
                each.name(), each.scheme(), each.address().host(), listeners.get(each.name()).address().getPort())));
        httpView().ifPresent(views::add);
        return views;
    }

    Optional<ListenerView> httpView() {
        HttpConfig config = config().http();
        return Optional.ofNullable(http)
                .map(server -> new ListenerView("http", config.scheme(), config.address().host(), server.port()));
    }

    static <T> T await(CompletableFuture<T> future, String action) {
        try {
            return future.get(QUERY_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while " + action, e);
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalStateException(action + " failed or timed out after " + QUERY_TIMEOUT, e);
        }
    }

    void requireRunning() {
        if (stopped) {
            throw new IllegalStateException("the broker has been stopped");
        }
    }

    synchronized void stop() {
        if (!stopped) {
            stopped = true;
            release(true);
        }
    }

    private void release(boolean checkpoint) {
        if (admin != null) {
            admin.close();
        }
        closeConnections();
        if (users != null) {
            users.close();
        }
        closeHttp(); // only now, so that health checks report the shutdown while connections close
        if (checkpoint) {
            awaitOrLog(CHECKPOINT_TIMEOUT, engine.finalCheckpoint(), LogEvent.STOP_WITHOUT_CHECKPOINT,
                    "Shutdown checkpoint did not complete; the next recovery will take longer");
        }
        // Close the journal before the event loops, because its threads post tasks to them.
        boolean stored =
                store == null || awaitOrLog(JOURNAL_CLOSE_TIMEOUT, closeAsync(store), LogEvent.JOURNAL_NOT_CLOSED,
                        "Journal did not close (the disk may be hung); the data directory stays locked until exit");
        if (loops != null) {
            loops.close();
        }
        if (data != null && stored) {
            try {
                data.close();
            } catch (IOException e) {
                LogEvent.DATA_DIRECTORY_NOT_CLOSED.log(LOG, "Cannot close data directory {}: {}", data.path(),
                        e.toString());
            }
        }
    }

    private void closeHttp() {
        if (http != null) {
            http.close();
        }
        if (metrics != null) {
            metrics.close();
        }
    }

    private void closeConnections() {
        String reason = "the broker is stopping";
        List<CompletableFuture<?>> closed = new ArrayList<>();
        if (links != null) {
            awaitOrLog(CONNECTION_CLOSE_TIMEOUT, links.engine().stop(), LogEvent.CONNECTIONS_ABORTED,
                    "Links to other brokers did not drain before the shutdown timeout");
            closed.add(links.close(reason, FORCE_CLOSE_TIMEOUT));
        }
        listeners.values().forEach(listener -> closed.add(listener.stop(reason, CONNECTION_CLOSE_TIMEOUT)));
        awaitOrLog(CONNECTION_CLOSE_TIMEOUT.plus(FORCE_CLOSE_TIMEOUT),
                CompletableFuture.allOf(closed.toArray(CompletableFuture[]::new)),
                LogEvent.CONNECTIONS_LEAKED,
                "Connections still open after the shutdown timeout; closing them forcibly");
    }

    /** Closes the journal on a separate thread, because closing can block on the disk indefinitely. */
    private static CompletableFuture<?> closeAsync(RecoveredBrokerState store) {
        CompletableFuture<Void> closed = new CompletableFuture<>();
        Thread.ofPlatform().daemon().name("sluicemq-journal-close").start(() -> {
            try {
                store.close();
                closed.complete(null);
            } catch (RuntimeException | Error e) {
                closed.completeExceptionally(e);
            }
        });
        return closed;
    }

    /** Returns whether the future completed normally within the timeout. */
    private static boolean awaitOrLog(Duration timeout, CompletableFuture<?> end, LogEvent event, String message) {
        try {
            end.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            event.log(LOG, "{}: {}", message, e.toString());
        }
        return false;
    }
}
