package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.broker.settings.AddressPolicy;
import io.sluicemq.broker.settings.VirtualHostPolicies;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Policies with length limits change while clients use the queues. A change loses no message, and an idle queue accepts
 * exactly as many messages as the lowest of its argument, its policy and its operator policy allows.
 */
final class PolicyWorkload extends FeatureWorkload {

    private static final String MAX_LENGTH = "x-max-length";
    private static final String OVERFLOW = "x-overflow";
    private static final String REJECT = "reject-publish";
    private static final String QUEUE_WITH_ARGUMENT = "policy.argument";
    private static final int ARGUMENT_LIMIT = 3;
    /** More than any limit. */
    private static final int PROBES = 6;

    private record Policy(String prefix, boolean operator, int priority, int limit) {

        AddressPolicy toAddressPolicy() {
            PolicyDefinition definition = new PolicyDefinition("/", "p" + priority, operator, "^" + prefix, "queues",
                    priority, Map.of("max-length", limit, "overflow", REJECT));
            // An operator policy counts as costly, so that declarations also wait for their matching.
            return new AddressPolicy(definition, name -> name.startsWith(prefix), operator ? 4000 : 1,
                    Map.of(MAX_LENGTH, limit, OVERFLOW, REJECT));
        }
    }

    /** In ascending order of priority. */
    private final List<Policy> policies = new ArrayList<>();

    PolicyWorkload(FeatureSimulation simulation) {
        super(simulation, "policy.plain", QUEUE_WITH_ARGUMENT);
    }

    VirtualHostPolicies current() {
        return new VirtualHostPolicies(policies.stream().map(Policy::toAddressPolicy).toList(),
                VirtualHostMetadata.CLASSIC);
    }

    @Override
    Map<String, Object> arguments(String queue) {
        return queue.equals(QUEUE_WITH_ARGUMENT) ? Map.of(MAX_LENGTH, ARGUMENT_LIMIT, OVERFLOW, REJECT) : Map.of();
    }

    @Override
    void act() {
        int choice = random.nextInt(8);
        if (choice == 0) {
            changePolicies();
        } else if (choice < 5 && mayPublish()) {
            send(simulation.pick(queues));
        } else {
            consume(simulation.pick(clients));
        }
    }

    private void changePolicies() {
        policies.clear();
        for (int priority = random.nextInt(5); priority < 4; priority++) {
            String prefix = random.nextBoolean() ? "policy." : simulation.pick(queues);
            policies.add(new Policy(prefix, random.nextInt(3) == 0, priority, random.nextInt(1, PROBES)));
        }
        var _ = simulation.broker().engine.addressSettings(simulation.settings());
        simulation.count(FeatureEvent.POLICY_CHANGES, 1);
    }

    private void send(String queue) {
        TrackedMessage message = newMessage(queue);
        publish(simulation.pick(clients), message.toMessage(), () -> message.confirmed = true, _ -> {
            if (!simulation.broker().hasFailed()) {
                message.taken = true;
                simulation.count(FeatureEvent.POLICY_REJECTIONS, queue.equals(QUEUE_WITH_ARGUMENT) ? 0 : 1);
            }
        });
    }

    @Override
    void verify() {
        drain();
        String queue = simulation.pick(queues);
        for (int i = 0; i < PROBES; i++) {
            send(queue);
        }
        int accepted = drain().size();
        int limit = Math.min(
                queue.equals(QUEUE_WITH_ARGUMENT) ? ARGUMENT_LIMIT : PROBES,
                Math.min(limitOf(queue, false), limitOf(queue, true)));
        unless(accepted == limit, "%s accepted %d messages instead of %d under %s", queue, accepted, limit, policies);
    }

    private int limitOf(String queue, boolean operator) {
        return policies.reversed().stream()
                .filter(policy -> policy.operator == operator && queue.startsWith(policy.prefix))
                .mapToInt(Policy::limit)
                .findFirst()
                .orElse(PROBES);
    }
}
