package io.sluicemq.broker.routing;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Finds the queues of another shard that a message may reach. Each binding's key is a topic pattern, whatever the type
 * of its exchange, so the result can include further queues but omits none. Immutable.
 */
public final class SubscriberIndex {

    public static final SubscriberIndex EMPTY = new SubscriberIndex(new TopicBindingIndex<>(TopicTrieNode.empty()));

    private final TopicBindingIndex<String> index;

    private SubscriberIndex(TopicBindingIndex<String> index) {
        this.index = index;
    }

    /** Returns the index with a binding added or removed. */
    public SubscriberIndex with(Binding binding, boolean added) {
        String queue = binding.destination();
        Binding entry = Binding.toQueue("", queue, key(binding.source(), binding.routingKey()));
        return new SubscriberIndex(added ? index.with(entry, queue) : index.without(entry, queue));
    }

    /** The exchange is the first word. */
    private static String key(String exchange, String routingKey) {
        return "/" + exchange.replace('.', '/') + "." + routingKey;
    }

    /**
     * Returns the destinations of the bindings that a route may match.
     *
     * @param otherKeys the message's CC and BCC keys
     */
    public Set<String> find(List<? extends RouteStep<?>> route, List<String> otherKeys) {
        TargetQueueSet<String> found = new TargetQueueSet<>();
        for (RouteStep<?> step : route) {
            for (String exchange : step.exchanges().isEmpty() ? List.of(step.exchange()) : step.exchanges()) {
                index.match(key(exchange, step.key()), MessageHeaderSupplier.NONE, found);
                otherKeys.forEach(each -> index.match(key(exchange, each), MessageHeaderSupplier.NONE, found));
            }
        }
        Set<String> queues = new HashSet<>();
        for (int i = 0; i < found.size(); i++) {
            queues.add(found.get(i));
        }
        return queues;
    }
}
