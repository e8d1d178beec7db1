package io.sluicemq.broker.engine;

import io.sluicemq.api.Client;
import io.sluicemq.api.Message;
import io.sluicemq.api.Permissions;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RouteSet;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.ArrayList;
import java.util.List;

/**
 * A direct-mapped cache of a session's recent routes; most producers use few keys. A route stays valid while its
 * exchange's routes are unchanged, and its authorization while the permissions are. Owned by the session's loop.
 */
@LoopOwned
final class RouteCache {

    private static final int SLOTS = 64;
    private static final int MOST_TARGETS = 64;

    private static final class Entry {
        String exchange;
        String routingKey;
        RoutingTable<QueueProxy> table;
        Object stamp;
        Route route;
        /** The permissions that allowed this route, or null if unchecked. */
        Permissions allowedBy;
    }

    private Entry[] slots;
    private Route route = Route.NOWHERE;

    /** The result of the last {@link #find}. */
    Route route() {
        return route;
    }

    /** Returns the number of queues reached or a negative error code. A null authorizer skips the permission check. */
    int find(RoutingTable<QueueProxy> table, Message message, LoopContext context, AccessChecks access) {
        boolean plain = message.extraKeys().isEmpty() && message.hiddenKeys().isEmpty();
        Entry entry = plain ? entry(message.exchange(), message.routingKey()) : null;
        boolean remembered = entry != null
                && entry.table != null
                && entry.routingKey.equals(message.routingKey())
                && entry.exchange.equals(message.exchange());
        if (access != null) {
            Permissions permissions = access.permissions();
            if (!remembered || entry.allowedBy != permissions) {
                if (!access.mayPublish(message)) {
                    return Client.NO_ACCESS;
                }
                if (remembered) {
                    entry.allowedBy = permissions;
                }
            }
        }
        if (remembered && entry.table == table) {
            route = entry.route;
            return route.size();
        }
        Exchange<QueueProxy> exchange = table.exchange(message.exchange());
        if (exchange == null) {
            return Client.NO_EXCHANGE;
        }
        if (exchange.isInternal()) {
            return Client.INTERNAL_EXCHANGE;
        }
        Object stamp = plain ? table.routeStamp(exchange) : null;
        if (remembered && stamp != null && entry.stamp == stamp) {
            entry.table = table;
            route = entry.route;
            return route.size();
        }
        RouteSet<QueueProxy> routes = context.routes;
        table.route(exchange, message.routingKey(), otherKeys(message), context.headers.of(message), routes);
        // Do not retain the message.
        context.headers.of(null);
        int size = routes.size();
        route = Route.of(routes);
        routes.clear();
        if (stamp != null && size <= MOST_TARGETS) {
            entry.exchange = message.exchange();
            entry.routingKey = message.routingKey();
            entry.table = table;
            entry.stamp = stamp;
            entry.route = route;
            entry.allowedBy = access == null ? null : access.permissions();
        }
        return size;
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
