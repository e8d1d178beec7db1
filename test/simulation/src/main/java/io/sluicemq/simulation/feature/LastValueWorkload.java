package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** An idle last-value queue has at most one ready message per key, and only a newer message replaces an older one. */
final class LastValueWorkload extends FeatureWorkload {

    /** The highest ID when the queue was last emptied. */
    private long verifiedId;

    LastValueWorkload(FeatureSimulation simulation) {
        super(simulation, "last-value");
    }

    @Override
    Map<String, Object> arguments(String queue) {
        return Map.of("x-last-value-key", SimulatedMessageFormat.KEY);
    }

    @Override
    List<AddressRule> rules() {
        // The default policy pages out the messages beyond this limit.
        return List.of(AddressRule.of(queues.getFirst()).with(AddressConfigKeys.MAX_SIZE_MESSAGES, 2L));
    }

    @Override
    void act() {
        if (random.nextBoolean()) {
            // With one producer, the order of the IDs is the order in the queue.
            publishSome(clients.getFirst());
        } else {
            consume(simulation.pick(clients));
        }
    }

    @Override
    void verify() {
        Set<Long> keys = new HashSet<>();
        for (TrackedMessage message : drain()) {
            unless(keys.add(SimulatedMessageFormat.key(message.id)), "%s was ready beside another with its key",
                    message);
            simulation.count(FeatureEvent.LAST_VALUES_RECOVERED, message.generation < simulation.generation() ? 1 : 0);
        }
        for (TrackedMessage message : messages.tailMap(verifiedId, false).values()) {
            if (message.isDue()) {
                simulation.count(FeatureEvent.LAST_VALUES_REPLACED, 1);
                message.forbidden = "it was replaced";
            }
            verifiedId = message.id;
        }
    }

    @Override
    boolean isReplaced(TrackedMessage message) {
        long key = SimulatedMessageFormat.key(message.id);
        return messages.tailMap(message.id, false).values().stream()
                .anyMatch(newer -> newer.acknowledged && SimulatedMessageFormat.key(newer.id) == key);
    }
}
