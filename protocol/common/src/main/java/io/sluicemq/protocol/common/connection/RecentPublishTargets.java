package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.api.topology.PublishDestination;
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
    /** Bounds all names together, because no ledger counts them. The latest target is always kept. */
    private static final int MAX_NAME_CHARS = 512;

    private final List<Target> targets = new ArrayList<>(1);
    private @Nullable Target latest;
    private int nameChars;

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
            latest = find(exchange,
                    PublishDestination.isCacheable(routingKey) ? routingKey : PublishDestination.truncate(routingKey));
        }
        latest.messages++;
    }

    private Target find(String exchange, String routingKey) {
        for (Target target : targets) {
            if (target.matches(exchange, routingKey)) {
                return target;
            }
        }
        String key = ConnectionDetails.Target.isNamedByKey(exchange) ? routingKey : null;
        nameChars += charsOf(exchange, key);
        Target target = null;
        while (targets.size() == MAX_TARGETS || (nameChars > MAX_NAME_CHARS && !targets.isEmpty())) {
            target = targets.removeFirst();
            nameChars -= charsOf(target.exchange, target.key);
        }
        if (target == null) {
            target = new Target();
        }
        targets.add(target);
        target.exchange = exchange;
        target.key = key;
        target.messages = 0;
        return target;
    }

    private static int charsOf(String exchange, @Nullable String key) {
        return exchange.length() + (key == null ? 0 : key.length());
    }

    List<ConnectionDetails.Target> list(String producer) {
        return targets.stream()
                .map(target -> new ConnectionDetails.Target(
                        producer, target.exchange, target.key == null ? "" : target.key, target.messages))
                .toList();
    }
}
