package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.settings.AddressRule;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Two clients resend recent messages to a queue that blocks, also in transactions and after crashes. The queue stores
 * each message once, and the response to a duplicate implies that the original is durable.
 */
final class DuplicateIdWorkload extends FeatureWorkload {

    /** Few enough that the smallest memory budget retains their IDs. */
    private static final int RECENT = 4;

    /** The number of transactions that have sent each message, by its ID. */
    private final Map<Long, Integer> transactions = new HashMap<>();

    DuplicateIdWorkload(FeatureSimulation simulation) {
        super(simulation, "duplicates");
    }

    @Override
    List<AddressRule> rules() {
        return List.of(blockAt(queues.getFirst(), 6));
    }

    @Override
    void act() {
        FeatureClient client = simulation.pick(clients);
        if (!mayPublish() || random.nextInt(3) == 0) {
            consume(client);
        } else if (messages.isEmpty() || random.nextBoolean()) {
            send(client, newMessage(queues.getFirst()));
        } else {
            send(client, simulation.pick(messages.descendingMap().values().stream().limit(RECENT).toList()));
        }
    }

    private void send(FeatureClient client, TrackedMessage tracked) {
        Message message = tracked.toMessage().duplicateId(DuplicateId.of(Long.toString(tracked.id)));
        if (random.nextInt(4) > 0) {
            publish(client, message, () -> onStored(tracked, FeatureEvent.DUPLICATES_CONFIRMED), error -> {
                if (!mayShareFailure(error, tracked, 0)) {
                    client.onUnexpected(error);
                }
            });
            return;
        }
        transactions.merge(tracked.id, 1, Integer::sum);
        boolean duplicate = tracked.confirmed;
        commit(
                client,
                message,
                () -> {
                    unless(!duplicate, "a transaction committed a duplicate of %s", tracked);
                    tracked.confirmed = true;
                },
                error -> {
                    if (error instanceof BrokerError.InvalidArgument) {
                        onStored(tracked, FeatureEvent.DUPLICATE_COMMITS_REJECTED);
                    } else if (!mayShareFailure(error, tracked, 1)) {
                        client.onCommitFailed(error);
                    }
                });
    }

    /** An alarm can abort a commit, and the duplicates that wait for its result then fail with it. */
    private boolean mayShareFailure(BrokerError error, TrackedMessage tracked, int ownTransactions) {
        return error instanceof BrokerError.Unavailable && transactions.getOrDefault(tracked.id, 0) > ownTransactions;
    }

    private void onStored(TrackedMessage message, FeatureEvent ifDuplicate) {
        if (message.confirmed) {
            simulation.count(ifDuplicate, 1);
            simulation.count(FeatureEvent.DUPLICATES_AFTER_CRASH, message.generation < simulation.generation() ? 1 : 0);
        }
        message.confirmed = true;
    }
}
