package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Counts a channel's publishes per exchange, or per queue for the default exchange, for the management API. Repeated
 * publishes to one target do not allocate. At {@link #MAX_TARGETS} targets, a new one evicts the oldest.
 */
@LoopOwned
final class RecentPublishTargets {

    static final int MAX_TARGETS = 8;

    private final List<Target> targets = new ArrayList<>(1);
    private @Nullable Target latest;
    private int next;

    /** The key is empty except for the default exchange. */
    private static final class Target {

        private final String exchange;
        private final String key;
        private long messages;

        Target(String exchange, String key) {
            this.exchange = exchange;
            this.key = key;
        }

        boolean matches(String toExchange, String withKey) {
            return exchange.equals(toExchange) && (!exchange.isEmpty() || key.equals(withKey));
        }
    }

    void count(String exchange, String routingKey) {
        if (latest == null || !latest.matches(exchange, routingKey)) {
            latest = find(exchange, routingKey);
        }
        latest.messages++;
    }

    private Target find(String exchange, String routingKey) {
        for (Target target : targets) {
            if (target.matches(exchange, routingKey)) {
                return target;
            }
        }
        Target target = new Target(exchange, exchange.isEmpty() ? routingKey : "");
        if (targets.size() < MAX_TARGETS) {
            targets.add(target);
        } else {
            targets.set(next, target);
            next = (next + 1) % MAX_TARGETS;
        }
        return target;
    }

    List<ConnectionDetails.Target> list(String producer) {
        return targets.stream()
                .map(target -> new ConnectionDetails.Target(producer, target.exchange, target.key, target.messages))
                .toList();
    }
}
