package io.sluicemq.broker.bridge;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Keeps a topic link flowing while some subscriptions are full. The messages in transit overdraw them, and the sender
 * holds back further messages of their topics.
 */
@LoopOwned
final class FullSubscriptions {

    /** Twice the bytes that a link has in transit. */
    private static final long MAX_EXCESS_BYTES = 8 << 20;

    /** The patterns of one account after which a further topic makes the sender hold back all. */
    private static final int MAX_TOPICS = 1024;

    private final VirtualHost host;
    private final long maxExcessMessages;
    private final Runnable onChanged;
    private final OverdrawnAccounts accounts;
    private final Map<CapacityAccount, Set<String>> patterns = new LinkedHashMap<>();

    FullSubscriptions(BridgeSession session, String link, int maxInTransit, Runnable onChanged) {
        this.host = session.host();
        this.maxExcessMessages = 2L * maxInTransit;
        this.onChanged = onChanged;
        this.accounts = new OverdrawnAccounts(session.loop(), "link " + link, account -> {
            patterns.remove(account);
            onChanged.run();
        });
    }

    /** Otherwise the account's policy applies to the link, so that no sender can make the excess grow. */
    boolean mayOverdraw(CapacityAccount full, Message message) {
        return full.kind() != CapacityAccount.Kind.VIRTUAL_HOST
                && !(full.parent() instanceof CapacityAccount parent && parent.isExceeded())
                && full.canEverFit(message.sizeBytes(), 1)
                && !full.isExceededBy(MAX_EXCESS_BYTES, maxExcessMessages);
    }

    void onOverdrawn(CapacityAccount account, Message message) {
        if (accounts.add(account)) {
            List<Binding> bindings = account.kind() == CapacityAccount.Kind.QUEUE
                    ? List.copyOf(host.table().bindingsToQueue(account.name()))
                    : List.of();
            patterns.put(account, bindings.stream()
                    .map(binding -> pattern(binding.source(), binding.routingKey()))
                    .collect(Collectors.toCollection(LinkedHashSet::new)));
        }
        if (patterns.get(account) instanceof Set<String> held) {
            // The message may have come through a divert or another exchange.
            String topic = pattern(message.exchange(), message.routingKey());
            if (!held.contains(topic) && held.stream().noneMatch(each -> WildcardPattern.of(each).matches(topic))) {
                held.add(held.size() < MAX_TOPICS ? topic : "#");
            }
            onChanged.run();
        }
    }

    private static String pattern(String exchange, String key) {
        String name = BridgeQueueSpec.topicName(exchange, key);
        return name.isEmpty() ? "*" : name;
    }

    List<String> heldTopics() {
        return patterns.values().stream().flatMap(Set::stream).distinct().toList();
    }

    String describe() {
        return patterns.entrySet().stream()
                .map(each -> "topics " + each.getValue() + " are blocked by "
                        + OverdrawnAccounts.describe(each.getKey()))
                .collect(Collectors.joining("; "));
    }

    void close() {
        accounts.close();
    }
}
