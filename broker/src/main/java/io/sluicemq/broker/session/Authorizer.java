package io.sluicemq.broker.session;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.consumer.ConsumerOperations.ReplyAddress;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.metrics.LoopMetrics;
import io.sluicemq.broker.settings.DeferralQueue;
import io.sluicemq.broker.vhost.TopologyWriter;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks one session's requests against its user's permissions. Each check returns the error, or null if the request is
 * allowed. Owned by the session's loop.
 *
 * <p>The rules are those of RabbitMQ's access control, except:
 * <ul>
 * <li>The default exchange has no permissions; the routing key is checked as the address. For {@code amq.topic},
 * permission on either the exchange or the address suffices.
 * <li>Server-named queues and temporary topics have unguessable names, so any user may publish to them. The connection
 * that owns one exclusively has full access to it.
 * <li>A protocol-managed subscription needs only read permission on its topic. Auto-creating a configured dead-letter
 * or expiry queue needs no permission.
 * </ul>
 */
@LoopOwned
final class Authorizer {

    private static final String DEFAULT_EXCHANGE = "";
    private static final String TOPIC_EXCHANGE = "amq.topic";
    private static final String DEAD_LETTER_EXCHANGE = "x-dead-letter-exchange";
    private static final String DEAD_LETTER_KEY = "x-dead-letter-routing-key";
    private static final String EXPIRY_ADDRESS = "x-expiry-address";
    private static final String ALL_NAMES = "#";

    private final UserPrincipal user;
    private final VirtualHost host;
    private final LoopMetrics metrics;
    private final BrokerSession session;
    /** Temporary topics that this session declared and has not deleted. */
    private final Set<String> ownTopics = new HashSet<>(0);

    private @Nullable UserAccess cachedAccess;
    private VirtualHostPermissions permissions = VirtualHostPermissions.NONE;

    Authorizer(UserPrincipal user, VirtualHost host, LoopMetrics metrics, BrokerSession session) {
        this.user = user;
        this.host = host;
        this.metrics = metrics;
        this.session = session;
    }

    /** Returns the same instance until the user's permissions change. */
    VirtualHostPermissions permissions() {
        UserAccess now = user.access().get();
        if (now != cachedAccess) {
            cachedAccess = now;
            VirtualHostPermissions granted = now.permissionsIn(host.name());
            permissions = granted == null ? VirtualHostPermissions.NONE : granted;
        }
        return permissions;
    }

    boolean mayUseVirtualHost() {
        return user.canAccess(host.name());
    }

    // ---- topology

    @Nullable
    BrokerError declareExchange(ExchangeSpec exchange) {
        String name = exchange.name();
        if (isTemporaryTopic(exchange)) {
            return null;
        }
        if (!permissions().allows(Permission.CONFIGURE, name)) {
            return deny(Permission.CONFIGURE, Kind.EXCHANGE, name);
        }
        Object alternate = exchange.arguments().get(TopologyWriter.ALTERNATE);
        if (alternate == null) {
            return null;
        }
        return mayReadFrom(name, null)
                ? publishTo(alternate.toString(), null)
                : deny(Permission.READ, Kind.EXCHANGE, name);
    }

    private static boolean isTemporaryTopic(ExchangeSpec exchange) {
        return exchange.name().startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX) && !exchange.durable();
    }

    /** Makes the session the owner of a new temporary topic, unless the returned callback reports a failure. */
    Callback<@Nullable Void> trackOwnership(ExchangeSpec exchange, Callback<@Nullable Void> callback) {
        if (!isTemporaryTopic(exchange) || host.table().exchange(exchange.name()) != null
                || !ownTopics.add(exchange.name())) {
            return callback;
        }
        return Callback.<@Nullable Void>of(callback::onSuccess, error -> {
            ownTopics.remove(exchange.name());
            callback.onFailure(error);
        });
    }

    @Nullable
    BrokerError deleteExchange(String name) {
        return ownTopics.remove(name) || permissions().allows(Permission.CONFIGURE, name)
                ? null
                : deny(Permission.CONFIGURE, Kind.EXCHANGE, name);
    }

    @Nullable
    BrokerError bind(BindingSpec binding) {
        String destination = binding.destination();
        boolean writes = permissions().allows(Permission.WRITE, destination)
                || (binding.toExchange() ? ownTopics.contains(destination) : isOwn(destination));
        if (!writes || DeferralQueue.isName(destination)) {
            return deny(Permission.WRITE, binding.toExchange() ? Kind.EXCHANGE : Kind.QUEUE, destination);
        }
        return bindFrom(binding.source(), binding.routingKey());
    }

    private @Nullable BrokerError bindFrom(String exchange, String key) {
        return mayReadFrom(exchange, key) ? null : deny(Permission.READ, Kind.EXCHANGE, exchange);
    }

    /** @param topic the initial binding if the queue is a subscription, otherwise null */
    @Nullable
    BrokerError declareQueue(QueueSpec queue, TopologyWriter.@Nullable InitialBinding topic) {
        if (DeferralQueue.isName(queue.name())) {
            return deny(Permission.CONFIGURE, Kind.QUEUE, queue.name());
        }
        if (topic != null) {
            return bindFrom(topic.exchange(), topic.routingKey());
        }
        String name = queue.name();
        boolean generated = name.isEmpty()
                || (name.startsWith(QueueSpec.GENERATED_NAME_PREFIX) && isClientChosen(name)
                        && host.table().queue(name) == null);
        boolean own = generated ? queue.exclusive() : isOwn(name);
        boolean autoCreated = Boolean.TRUE.equals(queue.arguments().get(QueueSpec.AUTO_CREATED));
        String named = name.isEmpty() ? QueueSpec.GENERATED_NAME_PREFIX : name;
        if (!own && !(autoCreated && host.isDeadLetterAddress(name))
                && !permissions().allows(Permission.CONFIGURE, named)) {
            return deny(Permission.CONFIGURE, Kind.QUEUE, named);
        }
        return checkDeadLetterTargets(queue, named, own);
    }

    /**
     * Whether a temporary destination of this node has a name that a client chose. Such a name has a colon, so it never
     * equals one that the broker generates.
     */
    private boolean isClientChosen(String name) {
        String suffix = host.replyRoutes().ownSuffix();
        return name.endsWith(suffix) && name.lastIndexOf(':', name.length() - suffix.length() - 1) >= 0;
    }

    private @Nullable BrokerError checkDeadLetterTargets(QueueSpec queue, String name, boolean own) {
        Object exchange = queue.arguments().get(DEAD_LETTER_EXCHANGE);
        Object expiry = queue.arguments().get(EXPIRY_ADDRESS);
        if (exchange == null && expiry == null) {
            return null;
        }
        if (!own && !permissions().allows(Permission.READ, name)) {
            return deny(Permission.READ, Kind.QUEUE, name);
        }
        Object key = queue.arguments().get(DEAD_LETTER_KEY);
        BrokerError error =
                exchange == null ? null : publishTo(exchange.toString(), key == null ? null : key.toString());
        return error == null && expiry != null ? publishTo(DEFAULT_EXCHANGE, expiry.toString()) : error;
    }

    @Nullable
    BrokerError deleteQueue(String name) {
        return permissions().allows(Permission.CONFIGURE, name) || isOwn(name) || isReadableSubscription(name)
                ? null
                : deny(Permission.CONFIGURE, Kind.QUEUE, name);
    }

    // ---- messages

    /** Checks consume, get and purge. */
    BrokerError.@Nullable AccessRefused read(String queue) {
        return mayRead(queue) ? null : deny(Permission.READ, Kind.QUEUE, queue);
    }

    private boolean mayRead(String queue) {
        if (DeferralQueue.isName(queue) && !(session instanceof ServerSession server && server.isAdmin())) {
            return false; // a consumer would take the messages of another address
        }
        return permissions().allows(Permission.READ, queue) || isOwn(queue) || isReadableSubscription(queue);
    }

    /** @param key the routing key, or null to require permission for all keys */
    @Nullable
    BrokerError publishTo(String exchange, @Nullable String key) {
        if (mayPublish(exchange, key)) {
            return null;
        }
        return key != null && exchange.equals(DEFAULT_EXCHANGE)
                ? deny(Permission.WRITE, Kind.QUEUE, key)
                : deny(Permission.WRITE, Kind.EXCHANGE, exchange);
    }

    boolean mayPublish(Message message) {
        if (!mayPublish(message.exchange(), message.routingKey())) {
            return false;
        }
        for (String key : message.extraKeys()) {
            if (!mayPublish(message.exchange(), key)) {
                return false;
            }
        }
        for (String key : message.hiddenKeys()) {
            if (!mayPublish(message.exchange(), key)) {
                return false;
            }
        }
        return true;
    }

    private boolean mayPublish(String exchange, @Nullable String key) {
        VirtualHostPermissions granted = permissions();
        if (exchange.equals(DEFAULT_EXCHANGE)) {
            return key == null
                    ? granted.allowsAllMatching(Permission.WRITE, ALL_NAMES)
                    : granted.allows(Permission.WRITE, key) || key.startsWith(QueueSpec.GENERATED_NAME_PREFIX)
                            || key.startsWith(ReplyAddress.PREFIX);
        }
        return granted.allows(Permission.WRITE, exchange)
                || exchange.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)
                || exchange.equals(TOPIC_EXCHANGE) && key != null && granted.allows(Permission.WRITE, key);
    }

    /** @param key the binding key, or null to require permission for all keys */
    private boolean mayReadFrom(String exchange, @Nullable String key) {
        return permissions().allows(Permission.READ, exchange)
                || exchange.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)
                        && (!isClientChosen(exchange) || ownTopics.contains(exchange))
                || exchange.equals(TOPIC_EXCHANGE) && key != null
                        && permissions().allowsAllMatching(Permission.READ, key);
    }

    /** Whether the queue is server-named and exclusive to this session. */
    private boolean isOwn(String queue) {
        if (!queue.startsWith(QueueSpec.GENERATED_NAME_PREFIX)) {
            return false;
        }
        QueueProxy proxy = host.table().queue(queue);
        return proxy != null && proxy.queue().options().exclusive() && proxy.queue().owner() == session;
    }

    private boolean isReadableSubscription(String queue) {
        QueueProxy proxy = host.table().queue(queue);
        if (proxy == null
                || BridgeQueueSpec.linkOf(proxy.queue().spec()) != null
                || !(proxy.queue().spec().arguments().get(QueueSpec.SUBSCRIPTION_TOPIC) instanceof String topic)) {
            return false;
        }
        Object key = proxy.queue().spec().arguments().get(QueueSpec.SUBSCRIPTION_KEY);
        return host.table().exchange(topic) != null
                ? mayReadFrom(topic, key == null ? null : key.toString())
                : mayReadFrom(TOPIC_EXCHANGE, topic);
    }

    private BrokerError.AccessRefused deny(Permission permission, Kind kind, String name) {
        String resource = kind.label() + " '" + name + "' in vhost '" + host.name() + "'";
        metrics.accessDenied(
                permission.label() + " access of user '" + user.name() + "' to " + resource + " by " + session);
        return new BrokerError.AccessRefused(
                user.name(), kind, name, host.name(),
                permission.label() + " access to " + resource + " refused for user '" + user.name() + "'");
    }
}
