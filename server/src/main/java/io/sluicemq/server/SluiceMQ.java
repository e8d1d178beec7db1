package io.sluicemq.server;

import io.sluicemq.api.Protocol;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ServerAdmin.ListenerView;
import io.sluicemq.api.users.UserDirectory;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.HostPort;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.broker.engine.BrokerConfig;
import io.sluicemq.broker.engine.BrokerCounters;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.broker.engine.BrokerStore;
import io.sluicemq.broker.flow.AddressSettings;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.console.ConsoleRoutes;
import io.sluicemq.management.http.AdminSocketHandler;
import io.sluicemq.management.http.HttpApi;
import io.sluicemq.management.http.HttpOptions;
import io.sluicemq.management.http.HttpRoute;
import io.sluicemq.management.http.HttpServer;
import io.sluicemq.management.metrics.HealthRoutes;
import io.sluicemq.management.metrics.MetricsRoutes;
import io.sluicemq.server.config.AddressConfigKeys;
import io.sluicemq.server.config.ConfigDiff;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.ConfigKeyPath;
import io.sluicemq.server.config.HttpConfig;
import io.sluicemq.server.config.HttpConfigKeys;
import io.sluicemq.server.config.LimitsConfig;
import io.sluicemq.server.config.ListenerConfig;
import io.sluicemq.server.config.ListenerConfigKeys;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.ServerConfigKeys;
import io.sluicemq.server.config.TlsConfig;
import io.sluicemq.server.data.DataDirectory;
import io.sluicemq.server.data.DataDirectoryException;
import io.sluicemq.server.data.JournalLoader;
import io.sluicemq.server.users.UserRegistry;
import io.sluicemq.store.JournalState;
import io.sluicemq.transport.ListenException;
import io.sluicemq.transport.ListenerCounters;
import io.sluicemq.transport.ListenerOptions;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.SocketIoBackend;
import io.sluicemq.transport.TcpListener;
import io.sluicemq.transport.TlsServerContext;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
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

/**
 * A broker running in this JVM. A JVM can run several, each with its own ports and optional data directory.
 *
 * <pre>{@code
 * try (SluiceMQ broker = SluiceMQ.builder().port(0).start()) {
 *     connectionFactory.setUri(broker.amqpUri());
 * }
 * }</pre>
 *
 * <p>Methods are synchronous and may be called from any thread except the broker's event loops.
 */
public final class SluiceMQ implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SluiceMQ.class);

    /** Time for clients to complete the close handshake. */
    private static final Duration CONNECTION_CLOSE_TIMEOUT = Duration.ofSeconds(4);

    /** Additional time to force the remaining connections closed. */
    private static final Duration FORCE_CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private static final Duration CHECKPOINT_TIMEOUT = Duration.ofSeconds(4);

    private static final Duration JOURNAL_CLOSE_TIMEOUT = Duration.ofSeconds(4);

    /** An event loop that does not respond within this time is considered stuck. */
    private static final Duration LIVENESS_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration EXPIRY_WARNING_PERIOD = Duration.ofDays(14);

    private static final String HTTP_TLS = HttpConfigKeys.HTTP.key() + "." + HttpConfigKeys.HTTP_TLS.key();
    private static final String LOOPBACK = "127.0.0.1";
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(30);

    private final DataDirectory data;
    private final NettyLoopGroup loops;
    private final TaskFailureHandler failures;
    private final BrokerEngine engine;
    private final BrokerStore store;
    private final CompletableFuture<String> failure;
    private final Map<String, TcpListener> listeners;
    private final UserRegistry users;
    private final Map<String, HostPort> addresses = new LinkedHashMap<>();
    private final Map<String, String> schemes = new HashMap<>();
    private final ConfigSource.LoadedConfig started;
    /** The most recently loaded configuration. */
    private ConfigSource.LoadedConfig current;
    private final Object reloading = new Object();
    private AdminSocket admin;
    /** Null if HTTP is disabled, as is the next field. */
    private HttpServer http;
    private MetricsRoutes metrics;
    /** Null for plain HTTP. */
    private TlsServerContext httpTls;
    private AddressSettings addressSettings;
    private final RuntimeAddressOverrides overrides = new RuntimeAddressOverrides(SluiceMQ::parseRule);

    private final VirtualHostLimitRegistry hostLimits;
    private volatile boolean stopped;

    private SluiceMQ(
            DataDirectory data,
            NettyLoopGroup loops,
            TaskFailureHandler failures,
            BrokerEngine engine,
            BrokerStore store,
            CompletableFuture<String> failure,
            Map<String, TcpListener> listeners,
            ConfigSource.LoadedConfig loaded,
            UserRegistry users) {
        this.users = users;
        this.started = loaded;
        this.current = loaded;
        this.addressSettings = loaded.config().addressSettings();
        this.hostLimits = new VirtualHostLimitRegistry(engine, loaded.config());
        this.httpTls = loaded.config().http().enabled() ? loaded.httpTls() : null;
        this.store = store;
        this.failure = failure;
        this.data = data;
        this.loops = loops;
        this.failures = failures;
        this.engine = engine;
        this.listeners = listeners;
        for (ListenerConfig listener : loaded.config().listeners()) {
            int port = listeners.get(listener.name()).address().getPort();
            addresses.put(listener.name(), new HostPort(listener.address().host(), port));
            schemes.put(listener.name(), listener.scheme() + "://");
        }
    }

    /** Returns a builder with the defaults of {@code docs/configuration.md} and no data directory. */
    public static SluiceMQBuilder builder() {
        return new SluiceMQBuilder();
    }

    static SluiceMQ start(ConfigSource.LoadedConfig loaded) {
        ServerConfig config = loaded.config();
        DataDirectory data = openData(config.data());
        BrokerStore store = null;
        NettyLoopGroup loops = null;
        UserRegistry users = null;
        Map<String, TcpListener> listeners = new LinkedHashMap<>();
        try {
            store = openStore(data, config);
            TaskFailureHandler failures = new TaskFailureHandler();
            loops = new NettyLoopGroup(config.ioThreads(), SocketIoBackend.preferred(), failures,
                    config.maxReadDelay());
            BrokerConfig brokerConfig = new BrokerConfig(config.virtualHosts(), config.limits().messageMemory())
                    .withFormats(ProtocolFactory.formats())
                    .withAddressSettings(config.addressSettings())
                    .withVirtualHostLimits(config.virtualHostLimits())
                    .withFilters(ProtocolFactory::selector);
            CompletableFuture<String> failure = new CompletableFuture<>();
            BrokerEngine engine = new BrokerEngine(brokerConfig, loops.all(), store, state -> {
                if (state.kind() == JournalState.Kind.FAILED) {
                    failure.complete(state.reason());
                }
            });
            engine.hostLimits(config.hostLimits());
            List<Runnable> usersChanged = new CopyOnWriteArrayList<>(List.of(engine::accessChanged));
            users = new UserRegistry(
                    config, loaded.stored(), loaded.users(), () -> usersChanged.forEach(Runnable::run));
            CountingAuthenticator authenticator = new CountingAuthenticator(users.authenticator());
            List<Protocol> protocols = ProtocolFactory.of(engine, authenticator, config);
            for (ListenerConfig listener : config.listeners()) {
                listeners.put(
                        listener.name(),
                        open(
                                listener, loops, protocols,
                                listenerOptions(listener.address(), config.limits())
                                        .withTls(loaded.tls().get(listener.name()))));
            }
            SluiceMQ broker = new SluiceMQ(data, loops, failures, engine, store, failure, listeners, loaded, users);
            BrokerAdmin operations = engine.operations(ProtocolFactory::toMessage);
            LocalServerAdmin server = new LocalServerAdmin(
                    broker, authenticator, engine.homeLoop(), operations,
                    new ServerMetricsCollector(
                            loops, failures, broker.listeners, authenticator, store,
                            data == null ? null : data.path()));
            broker.openHttp(operations, server);
            if (broker.http != null) {
                usersChanged.add(broker.http::onUsersChanged);
            }
            users = null;
            listeners = Map.of();
            loops = null;
            store = null;
            data = null;
            broker.warnIfOnlyGuest();
            warnIfKeysReadable(config);
            loaded.tls().forEach(SluiceMQ::warnIfExpiring);
            broker.stopOnFailure();
            broker.openAdminSocket(operations, server);
            return broker;
        } finally {
            // A failed start has nothing to checkpoint.
            release(null, () -> {}, data, loops, null, store, listeners, users);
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
        metrics = new MetricsRoutes(operations, server, config.metrics());
        Duration timeout = options.responseTimeout();
        try {
            http = HttpServer.open(options, () -> {
                List<HttpRoute> routes = new ArrayList<>(metrics.routes());
                routes.addAll(new HealthRoutes(operations, server, LIVENESS_TIMEOUT).routes());
                routes.addAll(ConsoleRoutes.routes());
                return new HttpApi(operations, server, routes, timeout);
            });
        } catch (IOException e) {
            throw new StartupException(
                    "cannot listen on " + config.address() + " for HTTP: " + e.getMessage()
                            + " (change http.port, or set http.enabled=false)",
                    e);
        }
    }

    private static HttpOptions.Tls toHttpTls(TlsServerContext tls) {
        return new HttpOptions.Tls(tls.context(), tls.versions());
    }

    /** The HTTP endpoint, such as {@code http://127.0.0.1:15672}; empty if HTTP is disabled. */
    public Optional<String> httpUri() {
        return Optional.ofNullable(http)
                .map(server -> config().http().scheme() + "://"
                        + new HostPort(config().http().address().host(), server.port()));
    }

    ServerConfig config() {
        return started.config();
    }

    boolean isStopped() {
        return stopped;
    }

    ConfigValues settings() {
        synchronized (reloading) {
            return current.settings();
        }
    }

    List<ListenerView> listenerViews() {
        List<ListenerView> views = new ArrayList<>();
        addresses.forEach((name, address) -> views.add(new ListenerView(
                name, schemes.get(name).replace("://", ""), address.host(), address.port())));
        if (http != null) {
            views.add(
                    new ListenerView("http", config().http().scheme(), config().http().address().host(), http.port()));
        }
        return views;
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

    private static TcpListener open(
            ListenerConfig listener, NettyLoopGroup loops, List<Protocol> protocols, ListenerOptions options) {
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

    private static BrokerStore openStore(DataDirectory data, ServerConfig config) {
        try {
            return data == null
                    ? null
                    : JournalLoader.open(
                            data, config.storage(), config.virtualHosts(), config.limits());
        } catch (DataDirectoryException e) {
            throw new StartupException(e.getMessage(), e);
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

    /** Completes with the cause if the broker stops itself after a journal failure; otherwise never completes. */
    public CompletableFuture<String> failure() {
        return failure.copy();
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

    private static DataDirectory openData(Path path) {
        try {
            return path == null ? null : DataDirectory.open(path);
        } catch (DataDirectoryException e) {
            throw new StartupException(e.getMessage() + (e.isInUse() ? " (choose another with --data)" : ""), e);
        }
    }

    private static ListenerOptions listenerOptions(HostPort address, LimitsConfig limits) {
        ListenerOptions defaults = ListenerOptions.of(address.host(), address.port());
        return defaults.withLimits(limits.maxConnections(), limits.maxUnauthenticatedConnections())
                .withTimeouts(limits.handshakeTimeout(), defaults.closeTimeout());
    }

    /** The port of the listener named {@code amqp}, or of the first listener if none has that name. */
    public int amqpPort() {
        return port(amqpListener());
    }

    /** The bound port of a listener; throws {@link IllegalArgumentException} for an unknown name. */
    public int port(String listener) {
        return Optional.ofNullable(listeners.get(listener))
                .orElseThrow(() -> new IllegalArgumentException(
                        "unknown listener " + listener + ": expected one of " + String.join(", ", listeners.keySet())))
                .address()
                .getPort();
    }

    /**
     * The URI of {@link #amqpPort} for local clients, such as {@code amqp://127.0.0.1:5672} ({@code amqps} with TLS).
     * It omits user and virtual host, so clients default to {@code guest} and {@code /}.
     */
    public String amqpUri() {
        return schemes.get(amqpListener()) + reachable(amqpListener());
    }

    /** Like {@link #amqpUri()}, with URL-encoded credentials and virtual host. */
    public String amqpUri(String user, String password, String virtualHost) {
        return schemes.get(amqpListener()) + escape(user) + ":" + escape(password) + "@" + reachable(amqpListener())
                + "/"
                + escape(virtualHost);
    }

    private static String escape(String part) {
        return URLEncoder.encode(part, StandardCharsets.UTF_8).replace("+", "%20");
    }

    private String amqpListener() {
        return listeners.containsKey(ListenerConfigKeys.DEFAULT_LISTENER)
                ? ListenerConfigKeys.DEFAULT_LISTENER
                : listeners.keySet().iterator().next();
    }

    /** The listener's address for local clients: loopback if it is bound to the wildcard address. */
    private HostPort reachable(String listener) {
        InetSocketAddress bound = listeners.get(listener).address();
        return bound.getAddress().isAnyLocalAddress()
                ? new HostPort(LOOPBACK, bound.getPort())
                : addresses.get(listener);
    }

    /** The URIs of all listeners, then of HTTP, with the configured host and the bound port. */
    List<String> uris() {
        List<String> uris = new ArrayList<>();
        addresses.forEach((name, address) -> uris.add(schemes.get(name) + address));
        httpUri().ifPresent(uris::add);
        return uris;
    }

    /** The data directory; empty for an in-memory broker. */
    public Optional<Path> data() {
        return Optional.ofNullable(data).map(DataDirectory::path);
    }

    /**
     * Replaces all address settings, for existing and future addresses, until the next {@link #reload}. Topic rules are
     * not affected.
     *
     * @throws IllegalArgumentException if the settings are invalid; nothing is changed
     */
    public void addressSettings(List<AddressOptions> rules) {
        requireRunning();
        ConfigLocation location = ConfigLocation.of("the call");
        ConfigValues settings = new ConfigValues(ServerConfigKeys.ROOT, location);
        List<ConfigProblem> problems = new ArrayList<>();
        rules.forEach(rule -> rule.addTo(settings, location, problems));
        try {
            AddressSettings next = ServerConfig.of(settings, problems).addressSettings();
            synchronized (reloading) {
                apply(new AddressSettings(next.rules(), addressSettings.topics()));
                overrides.onReplaced();
            }
        } catch (ConfigException e) {
            throw new IllegalArgumentException(StartupException.of(e).getMessage(), e);
        }
    }

    /**
     * Overrides keys of one address pattern until the next {@link #reload}. Other keys and patterns are not affected.
     *
     * @throws IllegalArgumentException if a key or value is invalid; nothing is changed
     */
    void limitAddresses(String match, Map<String, String> limits) {
        requireRunning();
        AddressSettings.Rule parsed = parseRule(match, limits);
        synchronized (reloading) {
            List<AddressSettings.Rule> rules = new ArrayList<>();
            for (AddressSettings.Rule rule : addressSettings.rules()) {
                if (rule.match().equals(match)) {
                    parsed = parsed.withDefaults(rule);
                } else {
                    rules.add(rule);
                }
            }
            rules.add(parsed);
            apply(new AddressSettings(rules, addressSettings.topics()));
            overrides.set(match, limits);
        }
    }

    private static AddressSettings.Rule parseRule(String match, Map<String, String> limits) {
        ConfigLocation location = ConfigLocation.of("the request");
        List<ConfigProblem> problems = new ArrayList<>();
        ConfigValues settings = new ConfigValues(ServerConfigKeys.ROOT, location);
        ConfigValues section = settings.add(AddressConfigKeys.ADDRESS_SETTINGS, location);
        try {
            section.set(AddressConfigKeys.MATCH, match, location);
        } catch (InvalidOptionValueException e) {
            throw new IllegalArgumentException("'" + match + "': expected " + e.expected(), e);
        }
        limits.forEach((name, value) -> set(section, name, value, location, problems));
        try {
            return ServerConfig.of(settings, problems).addressSettings().rules().getFirst();
        } catch (ConfigException e) {
            throw new IllegalArgumentException(StartupException.of(e).getMessage(), e);
        }
    }

    /** The overrides set by {@link #limitAddresses} since the last reload, by pattern. */
    Map<String, Map<String, String>> runtimeLimits() {
        return overrides.all();
    }

    VirtualHostLimitRegistry hostLimits() {
        return hostLimits;
    }

    private static void set(ConfigValues section, String name, String value, ConfigLocation location,
            List<ConfigProblem> problems) {
        try {
            ConfigKeyPath.of(name, location).set(section, value, problems);
        } catch (InvalidOptionValueException e) {
            problems.add(ConfigProblem.of(location, name, "invalid key '" + name + "': expected " + e.expected()));
        }
    }

    private void apply(AddressSettings settings) {
        addressSettings = settings;
        await(engine.addressSettings(settings), "applying address settings");
    }

    /**
     * Reloads the configuration file, with the startup overrides, and applies the reloadable settings.
     *
     * @throws ConfigException if the configuration is invalid; nothing is changed
     * @throws IllegalStateException if the broker was started without a file or has been stopped
     */
    public ReloadResult reload() throws ConfigException {
        return reload("the embedding application");
    }

    /** @param actor the actor recorded in the audit log */
    ReloadResult reload(String actor) throws ConfigException {
        requireRunning();
        if (started.source().file() == null) {
            throw new IllegalStateException("this broker was started without a configuration file");
        }
        synchronized (reloading) {
            ConfigSource.LoadedConfig next = started.source().read();
            users.replace(next.config(), next.stored(), next.users(), actor);
            AddressSettings before = addressSettings;
            apply(next.config().addressSettings());
            List<String> reverted = overrides.revert(before, addressSettings);
            VirtualHostLimitRegistry.ReloadOutcome hosts = hostLimits.replace(next.config());
            List<String> applied = ConfigDiff.keys(current.settings(), next.settings());
            List<String> needRestart = ConfigDiff.keys(started.settings(), next.settings());
            applied.retainAll(ReloadResult.RELOADABLE);
            needRestart.removeAll(ReloadResult.RELOADABLE);
            reloadTls(next, applied, needRestart);
            applied.addAll(reverted);
            applied.addAll(hosts.reverted());
            hosts.needRestart()
                    .forEach(name -> needRestart.add("virtual-host-limits of '" + name + "', which had none"));
            current = next;
            ReloadResult reload = new ReloadResult(next.source().file(), applied, needRestart);
            LogEvent.CONFIGURATION_RELOADED.log(LOG, "{}", reload);
            AuditLogger.logChange(LogEvent.RELOAD_AUDIT, actor, reload.toString());
            return reload;
        }
    }

    /** Applies changed TLS files to new connections. No other listener setting is reloadable. */
    private void reloadTls(ConfigSource.LoadedConfig next, List<String> applied, List<String> needRestart) {
        listeners.forEach((name, listener) -> {
            TlsServerContext read = next.tls().get(name);
            if (read != null && listener.tls() != null && !read.isEquivalentTo(listener.tls())) {
                listener.tls(read);
                applied.add(
                        ListenerConfigKeys.LISTENERS.key() + "." + name + "." + ListenerConfigKeys.LISTENER_TLS.key());
                LogEvent.CERTIFICATE_RENEWED.log(LOG, "Reloaded TLS files of listener {}: {}", name, read);
                warnIfExpiring(name, read);
            }
        });
        TlsServerContext ofHttp = next.httpTls();
        if (ofHttp != null && httpTls != null && !ofHttp.isEquivalentTo(httpTls)) {
            http.tls(toHttpTls(ofHttp));
            httpTls = ofHttp;
            applied.add(HTTP_TLS);
            LogEvent.CERTIFICATE_RENEWED.log(LOG, "Reloaded TLS files of HTTP: {}", ofHttp);
            warnIfExpiring(ConfigSource.HTTP, ofHttp);
        }
        if ((started.httpTls() == null) == (ofHttp == null)) {
            needRestart.removeIf(key -> key.startsWith(HTTP_TLS + "."));
        }
        if (started.config().listeners().stream().map(SluiceMQ::withoutFiles).toList()
                .equals(next.config().listeners().stream().map(SluiceMQ::withoutFiles).toList())) {
            needRestart.remove(ListenerConfigKeys.LISTENERS.key());
        }
    }

    /** The listener settings that require a restart to change. */
    private static Map.Entry<String, Boolean> withoutFiles(ListenerConfig listener) {
        return Map.entry(listener.name() + " " + listener.address(), listener.tls() != null);
    }

    private static void warnIfExpiring(String listener, TlsServerContext tls) {
        if (tls.validUntil().isBefore(Instant.now().plus(EXPIRY_WARNING_PERIOD))) {
            LogEvent.CERTIFICATE_EXPIRING.log(LOG,
                    "TLS certificate of {} expires soon or has expired: {}; renew it and run 'sluicemq reload'",
                    listener.equals(ConfigSource.HTTP) ? "HTTP" : "listener " + listener, tls);
        }
    }

    /** The broker's users and their permissions. */
    public UserDirectory users() {
        return users;
    }

    /** Usage, blocked producers and consumers of every address. Not an atomic snapshot. */
    public List<AddressState> addressStates() {
        requireRunning();
        return await(engine.addressStates(null, null, false), "collecting address states");
    }

    /** The broker's counters. Not an atomic snapshot under load. */
    public BrokerCounters counters() {
        requireRunning();
        return await(engine.counters(), "collecting counters");
    }

    private static <T> T await(CompletableFuture<T> future, String action) {
        try {
            return future.get(QUERY_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while " + action, e);
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalStateException(action + " failed or timed out after " + QUERY_TIMEOUT, e);
        }
    }

    /** Connection and traffic counters by listener name. */
    public Map<String, ListenerCounters> listenerCounters() {
        Map<String, ListenerCounters> counters = new LinkedHashMap<>();
        listeners.forEach((name, listener) -> counters.put(name, listener.counters()));
        return counters;
    }

    /** The number of event loop tasks that failed with an internal error. Failures are logged, rate-limited. */
    public long failedTasks() {
        return failures.count();
    }

    private void requireRunning() {
        if (stopped) {
            throw new IllegalStateException("the broker has been stopped");
        }
    }

    /**
     * Shuts down gracefully: stops accepting connections, sends each client a protocol-level close, disconnects those
     * that do not respond within four seconds, and releases ports and data directory. Idempotent; returns within 15
     * seconds.
     */
    public synchronized void stop() {
        if (!stopped) {
            stopped = true;
            release(admin, this::closeHttp, data, loops, engine, store, listeners, users);
        }
    }

    /** Same as {@link #stop}. */
    @Override
    public void close() {
        stop();
    }

    private static void release(
            AdminSocket admin, Runnable http, DataDirectory data, NettyLoopGroup loops, BrokerEngine engine,
            BrokerStore store, Map<String, TcpListener> listeners, UserRegistry users) {
        if (admin != null) {
            admin.close();
        }
        closeConnections(listeners);
        if (users != null) {
            users.close();
        }
        http.run(); // only now, so that health checks report the shutdown while connections close
        if (engine != null) {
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

    private static void closeConnections(Map<String, TcpListener> listeners) {
        CompletableFuture<?>[] closed = listeners.values().stream()
                .map(listener -> listener.stop("the broker is stopping", CONNECTION_CLOSE_TIMEOUT))
                .toArray(CompletableFuture[]::new);
        awaitOrLog(CONNECTION_CLOSE_TIMEOUT.plus(FORCE_CLOSE_TIMEOUT), CompletableFuture.allOf(closed),
                LogEvent.CONNECTIONS_LEAKED,
                "Connections still open after the shutdown timeout; closing them forcibly");
    }

    /** Closes the journal on a separate thread, because closing can block on the disk indefinitely. */
    private static CompletableFuture<?> closeAsync(BrokerStore store) {
        CompletableFuture<Void> closed = new CompletableFuture<>();
        Thread.ofPlatform().daemon().name("sluicemq-log-close").start(() -> {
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
