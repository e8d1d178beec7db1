package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Counts a channel's publishes per queue, topic or exchange, for the management API. At {@link #MAX_TARGETS} targets, a
 * new one reuses the entry of the oldest, so that publishes do not allocate.
 */
@LoopOwned
final class RecentPublishTargets {

    static final int MAX_TARGETS = 8;

    private final List<Target> targets = new ArrayList<>(1);
    private @Nullable Target latest;
    private int next;

    private static final class Target {

        private String exchange = "";
        /** Null unless the key names a queue or a topic. */
        private @Nullable String key;
        private long messages;

        boolean matches(String toExchange, String withKey) {
            return exchange.equals(toExchange) && (key == null || key.equals(withKey));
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
        if (targets.size() < MAX_TARGETS) {
            targets.add(new Target());
        }
        Target target = targets.get(next);
        next = (next + 1) % MAX_TARGETS;
        target.exchange = exchange;
        target.key = ConnectionDetails.Target.isNamedByKey(exchange) ? routingKey : null;
        target.messages = 0;
        return target;
    }

    List<ConnectionDetails.Target> list(String producer) {
        return targets.stream()
                .map(target -> new ConnectionDetails.Target(
                        producer, target.exchange, target.key == null ? "" : target.key, target.messages))
                .toList();
    }
}
