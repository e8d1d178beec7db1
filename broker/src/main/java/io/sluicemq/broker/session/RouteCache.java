package io.sluicemq.broker.session;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.MatchingLimitException;
import io.sluicemq.broker.routing.MessageHeaderSupplier;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.routing.TargetQueueSet;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A direct-mapped cache of a session's recent routes; most producers use few keys. A route stays valid while its
 * exchange's routes are unchanged, and its authorization while the permissions are. Owned by the session's loop.
 */
@LoopOwned
final class RouteCache {

    private static final int SLOTS = 64;
    private static final int MAX_TARGETS = 64;

    private static final class Entry {
        String exchange = "";
        String routingKey = "";
        @Nullable
        Object version;
        @Nullable
        Object stamp;
        RoutingResult route = RoutingResult.EMPTY;
        /** The permissions that allowed this route, or null if unchecked. */
        @Nullable
        VirtualHostPermissions allowedBy;
    }

    /** Routing buffers shared by a loop's sessions. Decodes a message's headers only if an exchange needs them. */
    static final class Scratch implements MessageHeaderSupplier {

        private final TargetQueueSet<QueueProxy> routes = new TargetQueueSet<>(MessageFilter.MAX_COST);
        private @Nullable Message message;
        private @Nullable Map<String, @Nullable Object> decoded;

        private Scratch of(@Nullable Message message) {
            this.message = message;
            this.decoded = null;
            return this;
        }

        @Override
        public Map<String, @Nullable Object> headers() {
            if (decoded == null) {
                decoded = requireNonNull(message).headers();
            }
            return decoded;
        }

        @Override
        public @Nullable Object property(String identifier) {
            return requireNonNull(message).format().selectorValue(message, identifier);
        }
    }

    private final Scratch scratch;
    private final LongConsumer onWork;
    private Entry @Nullable [] slots;

    /** @param onWork receives the matching work of each route that was not cached */
    RouteCache(Scratch scratch, LongConsumer onWork) {
        this.onWork = onWork;
        this.scratch = scratch;
    }

    /** Returns a {@link RoutingResult} or a refusal. A null authorizer skips the permission check. */
    PublishResult find(RoutingTable<QueueProxy> table, Message message, @Nullable Authorizer authorizer) {
        boolean plain = message.extraKeys().isEmpty() && message.hiddenKeys().isEmpty();
        if (!plain && message.exceedsKeyLimit()) {
            return PublishRefusal.MATCHING_LIMIT;
        }
        Entry entry = plain ? entry(message.exchange(), message.routingKey()) : null;
        Entry cached = entry != null
                && entry.version != null
                && entry.routingKey.equals(message.routingKey())
                && entry.exchange.equals(message.exchange()) ? entry : null;
        VirtualHostPermissions allowedBy = authorizer == null ? null : authorizer.permissions();
        if (authorizer != null && (cached == null || cached.allowedBy != allowedBy)) {
            if (!authorizer.mayPublish(message, null)) {
                if (!authorizer.mayPublish(message, table)) {
                    return PublishRefusal.NO_ACCESS;
                }
                allowedBy = null; // the right to reply depends on the topology, so it is not cached
            }
            if (cached != null) {
                cached.allowedBy = allowedBy;
            }
        }
        if (cached != null && cached.version == table.version()) {
            return cached.route;
        }
        Exchange<QueueProxy> exchange = table.exchange(message.exchange());
        if (exchange == null) {
            return PublishRefusal.NO_EXCHANGE;
        }
        if (exchange.isInternal()) {
            return PublishRefusal.INTERNAL_EXCHANGE;
        }
        Object stamp = plain ? table.routeStamp(exchange) : null;
        if (cached != null && stamp != null && cached.stamp == stamp) {
            cached.version = table.version();
            return cached.route;
        }
        TargetQueueSet<QueueProxy> routes = scratch.routes;
        RoutingResult route;
        try {
            table.route(exchange, message.routingKey(), otherKeys(message), scratch.of(message), routes);
            route = RoutingResult.of(routes);
        } catch (MatchingLimitException e) {
            return PublishRefusal.MATCHING_LIMIT;
        } finally {
            scratch.of(null); // do not retain the message
            onWork.accept(routes.work());
            routes.clear();
        }
        if (entry != null && stamp != null && route.size() <= MAX_TARGETS && route.filterCount() <= MAX_TARGETS) {
            entry.exchange = message.exchange();
            entry.routingKey = message.routingKey();
            entry.version = table.version();
            entry.stamp = stamp;
            entry.route = route;
            entry.allowedBy = allowedBy;
        }
        return route;
    }

    /** All keys are routed together, because the alternate exchange applies only if none matches. */
    private static List<String> otherKeys(Message message) {
        if (message.hiddenKeys().isEmpty()) {
            return message.extraKeys();
        }
        List<String> keys = new ArrayList<>(message.extraKeys());
        keys.addAll(message.hiddenKeys());
        return keys;
    }

    private Entry entry(String exchange, String routingKey) {
        if (slots == null) {
            slots = new Entry[SLOTS];
        }
        int hash = exchange.hashCode() * 31 + routingKey.hashCode();
        int index = (hash ^ hash >>> 16) & SLOTS - 1;
        Entry entry = slots[index];
        if (entry == null) {
            entry = new Entry();
            slots[index] = entry;
        }
        return entry;
    }
}
