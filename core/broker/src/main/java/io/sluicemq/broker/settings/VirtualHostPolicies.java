package io.sluicemq.broker.settings;

import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The address settings that one virtual host has in RabbitMQ's form. They act as arguments of the matching queues and
 * exchanges. Immutable.
 */
public record VirtualHostPolicies(List<AddressPolicy> policies, String defaultQueueType) {

    public static final VirtualHostPolicies NONE = new VirtualHostPolicies(List.of(), VirtualHostMetadata.CLASSIC);

    public VirtualHostPolicies {
        policies = policies.stream()
                .sorted(Comparator.comparing((AddressPolicy each) -> each.source().priority()).reversed()
                        .thenComparing(each -> each.source().name()))
                .toList();
    }

    /** Returns a queue's policy and operator policy, in that order. */
    public List<AddressPolicy> of(QueueSpec queue) {
        return policies.isEmpty() || queue.kind().policies() == QueueKind.Policies.NONE
                ? List.of()
                : matching(Target.ofQueueType(queue.type()), queue.name());
    }

    /** Returns an exchange's policy, if it has one. */
    public List<AddressPolicy> ofExchange(String name) {
        return policies.isEmpty() || name.isEmpty() ? List.of() : matching(Target.EXCHANGE, name);
    }

    private List<AddressPolicy> matching(Target target, String name) {
        return Stream.of(false, true)
                .flatMap(operator -> policies.stream()
                        .filter(each -> each.source().operator() == operator && each.matches(target, name))
                        .limit(1))
                .toList();
    }

    /** Returns the alternate exchange that a policy gives an exchange, or null. */
    public @Nullable String alternateOf(String exchange) {
        List<AddressPolicy> found = ofExchange(exchange);
        return found.isEmpty() ? null : (String) found.getFirst().arguments().get("alternate-exchange");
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
    public QueueSpec withDefaultType(QueueSpec queue, @Nullable QueueSpec existing) {
        boolean applies = !defaultQueueType.equals(VirtualHostMetadata.CLASSIC)
                && queue.arguments().get(QueueSpec.TYPE) == null
                && queue.durable() && !queue.exclusive() && !queue.autoDelete()
                && (existing == null || existing.type().equals(defaultQueueType));
        return applies ? queue.with(QueueSpec.TYPE, defaultQueueType) : queue;
    }
}
