package io.sluicemq.broker.settings;

import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The address settings that one virtual host has in RabbitMQ's form. They act as arguments of the matching queues and
 * exchanges. Immutable.
 */
public record VirtualHostPolicies(List<AddressPolicy> policies, String defaultQueueType) {

    public static final VirtualHostPolicies NONE = new VirtualHostPolicies(List.of(), VirtualHostMetadata.CLASSIC);

    private static final String DEAD_LETTER_EXCHANGE = "x-dead-letter-exchange";
    private static final String DEAD_LETTER_KEY = "x-dead-letter-routing-key";

    public VirtualHostPolicies {
        policies = policies.stream()
                .sorted(Comparator.comparing((AddressPolicy each) -> each.source().priority()).reversed()
                        .thenComparing(each -> each.source().name()))
                .toList();
    }

    /** Returns a queue's policy and operator policy, in that order. The broker's own queues have none. */
    public List<AddressPolicy> of(QueueSpec queue) {
        return policies.isEmpty() || DeferralQueue.isName(queue.name()) || BridgeQueueSpec.linkOf(queue) != null
                ? List.of()
                : matching(queue.type() + "_queues", queue.name());
    }

    /** Returns an exchange's policy, if it has one. */
    public List<AddressPolicy> ofExchange(String name) {
        return policies.isEmpty() || name.isEmpty() ? List.of() : matching("exchanges", name);
    }

    private List<AddressPolicy> matching(String kind, String name) {
        return Stream.of(false, true)
                .flatMap(operator -> policies.stream()
                        .filter(each -> each.source().operator() == operator && each.matches(kind, name))
                        .limit(1))
                .toList();
    }

    /** Returns the alternate exchange that a policy gives an exchange, or null. */
    public String alternateOf(String exchange) {
        List<AddressPolicy> found = ofExchange(exchange);
        return found.isEmpty() ? null : (String) found.getFirst().arguments().get("alternate-exchange");
    }

    /**
     * Combines a queue's arguments with its policies. As in RabbitMQ, the lowest number wins. Otherwise an argument
     * overrides the operator policy, which overrides the policy. Returns the same map if no policy matches.
     */
    public Map<String, Object> argumentsOf(QueueSpec queue) {
        List<AddressPolicy> found = of(queue);
        if (found.isEmpty()) {
            return queue.arguments();
        }
        Map<String, Object> all = new HashMap<>(queue.arguments());
        for (AddressPolicy policy : found.reversed()) {
            policy.arguments().forEach((name, value) -> all.merge(name, value, VirtualHostPolicies::stricter));
        }
        if (all.get(DEAD_LETTER_EXCHANGE) == null) {
            all.remove(DEAD_LETTER_KEY);
        }
        return all;
    }

    /** Returns the lower of two numbers, of which a negative one is unlimited, or else the preferred value. */
    public static Object stricter(Object preferred, Object other) {
        return preferred instanceof Number one && other instanceof Number two
                && Long.compareUnsigned(two.longValue(), one.longValue()) < 0 ? other : preferred;
    }

    /**
     * Adds the default queue type to a declaration that can have it.
     *
     * @param existing the queue with that name, whose type stays; or null
     */
    public QueueSpec withDefaultType(QueueSpec queue, QueueSpec existing) {
        boolean applies = !defaultQueueType.equals(VirtualHostMetadata.CLASSIC)
                && queue.arguments().get(QueueSpec.TYPE) == null
                && queue.durable() && !queue.exclusive() && !queue.autoDelete()
                && (existing == null || existing.type().equals(defaultQueueType));
        return applies ? queue.with(QueueSpec.TYPE, defaultQueueType) : queue;
    }
}
