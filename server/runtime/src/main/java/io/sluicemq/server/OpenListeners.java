package io.sluicemq.server;

import io.sluicemq.api.auth.LoginPolicy;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.option.HostPort;
import io.sluicemq.metadata.ReloadableConfig;
import io.sluicemq.metadata.config.LimitsConfig;
import io.sluicemq.metadata.config.listener.ListenerConfig;
import io.sluicemq.metadata.config.listener.ListenerConfigKeys;
import io.sluicemq.transport.ClientPolicy;
import io.sluicemq.transport.ListenException;
import io.sluicemq.transport.ListenerOptions;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.TcpListener;
import io.sluicemq.transport.TlsServerContext;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The listeners for a broker's clients. Any thread may read them; the start and reloads add them, one at a time. */
final class OpenListeners {

    private static final Logger LOG = LoggerFactory.getLogger(OpenListeners.class);

    private record Bound(ListenerConfig config, TcpListener listener) {}

    private final BrokerRuntime runtime;
    private final List<Bound> all = new CopyOnWriteArrayList<>();

    OpenListeners(BrokerRuntime runtime) {
        this.runtime = runtime;
    }

    Map<String, TcpListener> byName() {
        Map<String, TcpListener> byName = new LinkedHashMap<>();
        all.forEach(each -> byName.put(each.config.name(), each.listener));
        return byName;
    }

    List<ListenerConfig> configs() {
        return all.stream().map(Bound::config).toList();
    }

    /** Returns the listeners' settings that a reload cannot change. */
    static Set<List<Object>> fixedSettings(Collection<ListenerConfig> listeners) {
        return listeners.stream()
                .map(each -> List.<Object>of(each.name(), each.address(), each.tls() != null, each.clients()))
                .collect(Collectors.toSet());
    }

    void bindAll(ReloadableConfig.LoadedConfig loaded, NettyLoopGroup loops) {
        loaded.config().listeners().forEach(each -> open(each, loaded, loops));
    }

    /**
     * Opens the new listeners of a configuration, and returns their names. It opens none if an open listener is missing
     * or differs, because a new one may need that port.
     *
     * @throws IllegalStateException if a port cannot be bound; the listeners before it stay open
     */
    List<String> add(ReloadableConfig.LoadedConfig next, EngineRuntime engine) {
        if (!fixedSettings(next.config().listeners()).containsAll(fixedSettings(configs()))) {
            return List.of();
        }
        Set<String> open = byName().keySet();
        List<ListenerConfig> added =
                next.config().listeners().stream().filter(each -> !open.contains(each.name())).toList();
        try {
            added.forEach(each -> serve(open(each, next, engine.loops()), engine));
        } catch (StartupException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
        return added.stream().map(ListenerConfig::name).toList();
    }

    static void serve(TcpListener listener, EngineRuntime engine) {
        listener.route(listener.newService(engine.loops(), engine.protocols(), false));
    }

    private TcpListener open(ListenerConfig listener, ReloadableConfig.LoadedConfig loaded, NettyLoopGroup loops) {
        String name = listener.name();
        String key =
                (name.equals(ListenerConfigKeys.DEFAULT_LISTENER) ? "--port or " : "") + "listeners." + name + ".port";
        TcpListener bound = bind(loops, listener.address(), loaded.tls().get(name), listener.clients(), key);
        all.add(new Bound(listener, bound));
        LoginPolicy login = listener.clients().login();
        if (login.ignoresCredentials()) {
            LogEvent.ANONYMOUS_LISTENER.log(LOG, "Listener {} on {} accepts any credentials", name, listener.address());
        } else if (login.anonymousUser() instanceof String user
                && (login.anonymousPassword() == null || runtime.users().find(user).isPresent())
                && (!bound.address().getAddress().isLoopbackAddress()
                        || !listener.clients().trustedProxies().isEmpty())) {
            LogEvent.ANONYMOUS_LISTENER.log(LOG,
                    "Listener {} on {} lets remote clients without credentials act as user '{}'", name,
                    listener.address(), user);
        }
        return bound;
    }

    /** @param key the setting to change if the port is in use */
    TcpListener bind(NettyLoopGroup loops, HostPort address, @Nullable TlsServerContext tls, ClientPolicy clients,
            String key) {
        LimitsConfig limits = runtime.config().limits();
        ListenerOptions defaults = ListenerOptions.of(address.host(), address.port());
        ListenerOptions options = defaults.withMaxConnections(limits.maxConnections())
                .withTimeouts(limits.handshakeTimeout(), defaults.closeTimeout())
                .withSecurity(tls, clients);
        try {
            return TcpListener.bind(loops, options);
        } catch (ListenException e) {
            String hint = Objects.requireNonNull(e.getMessage()).endsWith("in use") ? " (change " + key + ")" : "";
            throw new StartupException(e.getMessage() + hint, e);
        }
    }
}
