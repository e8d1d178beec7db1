package io.sluicemq.broker.session;

import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.StripedCounter;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.publish.InputTurns;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.MatchingLimitException;
import io.sluicemq.broker.routing.MessageRouter;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.routing.TargetQueueSet;
import java.lang.ref.SoftReference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A direct-mapped cache of a session's recent routes; most producers use few keys. A route stays valid while its
 * exchange's routes are unchanged, and its authorization while the permissions and the topology are.
 * Owned by the session's loop.
 */
@LoopOwned
final class RouteCache {

    private static final int SLOTS = 64;
    private static final int MAX_TARGETS = 64;
    private static final int ENTRY_BYTES = 1024;
    private static final SoftReference<RoutingResult> NO_ROUTE = new SoftReference<>(RoutingResult.EMPTY);

    private static final class Entry {
        String exchange = "";
        String routingKey = "";
        AddressScope scope = AddressScope.NONE;
        @Nullable
        Object version;
        @Nullable
        Object stamp;
        @Nullable
        RoutingRules rules;
        StripedCounter.@Nullable Stripe published;
        StripedCounter.@Nullable Stripe routed;
        /** Soft, because a stale route refers to deleted queues, which no budget covers. */
        SoftReference<RoutingResult> route = NO_ROUTE;
        /** The permissions that allowed this route, or null if unchecked. */
        @Nullable
        VirtualHostPermissions allowedBy;
        /** The version of the topology in which the route was authorized. */
        @Nullable
        Object allowedAt;

        boolean matches(RoutingRules current, Message message) {
            return rules == current && routingKey.equals(message.routingKey()) && exchange.equals(message.exchange())
                    && scope == message.scope();
        }
    }

    private final Loop loop;
    private final MessageRouter<QueueProxy> router;
    private final SessionBudget budget;
    private final InputTurns turns;
    private Entry @Nullable [] slots;
    private boolean usedAlternate;

    RouteCache(Loop loop, MessageRouter<QueueProxy> router, SessionBudget budget, InputTurns turns) {
        this.loop = loop;
        this.turns = turns;
        this.budget = budget;
        this.router = router;
    }

    /**
     * Returns and counts the route of an ordinary message: one that is cached and authorized, and has queues but no
     * selectors. Otherwise it returns null, and the caller uses {@link #find}.
     */
    @Nullable
    RoutingResult findOrdinary(
            RoutingTable<QueueProxy> table, RoutingRules rules, Message message, Authorizer authorizer) {
        if (message.extraKeys().isEmpty() && message.hiddenKeys().isEmpty()
                && PublishDestination.isCacheable(message.routingKey())
                && entry(message.exchange(), message.routingKey()) instanceof Entry entry
                && entry.matches(rules, message) && entry.allowedBy == authorizer.permissions()
                && entry.version == table.version() && entry.route.get() instanceof RoutingResult route
                && !route.isUnroutable() && !route.isSelective()) {
            Objects.requireNonNull(entry.published).increment();
            Objects.requireNonNull(entry.routed).add(route.size());
            return route;
        }
        return null;
    }

    /**
     * Returns a {@link RoutingResult} or a refusal.
     *
     * @param useIndex whether the route may omit queues whose selectors cannot match the message
     * @param authorizer null for a lookup that is no publish, which is neither checked nor counted
     */
    PublishResult find(RoutingTable<QueueProxy> table, RoutingRules rules, MessageProperties properties,
            boolean useIndex, @Nullable Authorizer authorizer) {
        usedAlternate = false;
        Message message = properties.message();
        boolean plain = message.extraKeys().isEmpty() && message.hiddenKeys().isEmpty();
        if (!plain && message.exceedsKeyLimit()) {
            return PublishRefusal.MATCHING_LIMIT;
        }
        Entry entry = plain && PublishDestination.isCacheable(message.routingKey())
                ? entry(message.exchange(), message.routingKey())
                : null;
        Entry cached = entry != null && entry.matches(rules, message) ? entry : null;
        if (cached == null && ServiceNames.acceptsRequests(message.address())) {
            return PublishResult.REQUEST; // never cached, so that other messages do not pay for the test
        }
        VirtualHostPermissions allowedBy = authorizer == null ? null : authorizer.permissions();
        // The permissions for a queue depend on its address, so a change of the topology can revoke them.
        if (authorizer != null
                && (cached == null || cached.allowedBy != allowedBy || cached.allowedAt != table.version())) {
            if (!authorizer.mayPublish(message, null)) {
                if (!authorizer.mayPublish(message, table)) {
                    return PublishRefusal.NO_ACCESS;
                }
                allowedBy = null; // the right to reply depends on the topology, so it is not cached
            }
            if (cached != null) {
                cached.allowedBy = allowedBy;
                cached.allowedAt = table.version();
            }
        }
        if (cached != null && cached.version == table.version() && cached.route.get() instanceof RoutingResult known) {
            if (authorizer != null) {
                Objects.requireNonNull(cached.published).increment();
            }
            return known;
        }
        Exchange<QueueProxy> exchange = table.exchange(message.exchange());
        if (exchange == null) {
            return PublishRefusal.NO_EXCHANGE;
        }
        if (exchange.isInternal()) {
            return PublishRefusal.INTERNAL_EXCHANGE;
        }
        if (authorizer != null) {
            exchange.published().stripeOf(loop).increment();
        }
        Object stamp = plain ? table.routeStamp(exchange) : null;
        if (stamp != null && message.scope() != AddressScope.NONE) {
            stamp = table.version(); // the route also depends on the address
        }
        if (cached != null && stamp != null && cached.stamp == stamp
                && cached.route.get() instanceof RoutingResult known) {
            cached.version = table.version();
            return known;
        }
        TargetQueueSet<QueueProxy> routes = router.targets();
        RoutingResult route;
        try {
            router.route(table, rules, exchange, properties, useIndex);
            if (router.missingTarget() != null) {
                return PublishRefusal.NO_DIVERT_TARGET;
            }
            usedAlternate = routes.usedAlternateOf(exchange.name());
            route = RoutingResult.of(routes);
        } catch (MatchingLimitException e) {
            return PublishRefusal.MATCHING_LIMIT;
        } finally {
            turns.chargeWork(routes.work());
            routes.clear();
        }
        if (entry != null && useIndex) {
            // An entry without a route still saves the permission check.
            boolean cacheable = stamp != null && router.isCacheable()
                    && route.size() <= MAX_TARGETS && route.filterCount() <= MAX_TARGETS;
            entry.exchange = message.exchange();
            entry.routingKey = message.routingKey();
            entry.scope = message.scope();
            entry.version = cacheable ? table.version() : null;
            entry.stamp = cacheable && !router.isDiverted() ? stamp : null;
            entry.rules = rules;
            entry.published = exchange.published().stripeOf(loop);
            entry.routed = exchange.routed().stripeOf(loop);
            entry.route = cacheable ? new SoftReference<>(route) : NO_ROUTE;
            entry.allowedBy = allowedBy;
            entry.allowedAt = table.version();
        }
        return route;
    }

    /** Returns whether the latest {@link #find} matched no binding and took the alternate exchange, which is never cached. */
    boolean usedAlternate() {
        return usedAlternate;
    }

    private @Nullable Entry entry(String exchange, String routingKey) {
        if (slots == null) {
            slots = new Entry[SLOTS];
        }
        int hash = exchange.hashCode() * 31 + routingKey.hashCode();
        int index = (hash ^ hash >>> 16) & SLOTS - 1;
        Entry entry = slots[index];
        if (entry == null && budget.tryGrowCache(ENTRY_BYTES)) {
            entry = new Entry();
            slots[index] = entry;
        }
        return entry;
    }
}
