package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Client;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.api.Reply;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A transactional channel's state since its last commit or rollback (class tx). The broker buffers the work; this class
 * tracks the deliveries to restore on rollback and the messages to return on commit.
 */
@LoopOwned
final class ChannelTransaction {

    private record Taken(long tag, Delivery delivery, ChannelConsumer consumer) {}

    private final Client client;
    private Client.Transaction transaction;
    private List<Taken> taken = new ArrayList<>(0);
    private List<Taken> committing = new ArrayList<>(0);
    private List<Message> unroutable = new ArrayList<>(0);
    private List<Delivery> group = new ArrayList<>(0);

    ChannelTransaction(Client client) {
        this.client = client;
        this.transaction = client.begin();
    }

    /** Returns the same values as {@link Client#publish}. */
    int publish(Message message) {
        return transaction.publish(message);
    }

    /** Records an unroutable mandatory message. */
    void returnAtCommit(Message message) {
        unroutable.add(message);
    }

    /** Adds a delivery to the group that the next {@link #settle} call applies to. */
    void take(long tag, Delivery delivery, ChannelConsumer consumer) {
        taken.add(new Taken(tag, delivery, consumer));
        group.add(delivery);
    }

    /** Sets the outcome that the current group receives on commit. */
    void settle(Outcome outcome) {
        if (!group.isEmpty()) {
            transaction.settle(group, outcome);
            group = new ArrayList<>();
        }
    }

    /**
     * Commits and starts a new transaction. On completion, the caller must call {@link #settlementsDone} or
     * {@link #settlementsRefused}.
     */
    void commit(Reply<Void> reply) {
        Client.Transaction committed = transaction;
        committing = taken;
        taken = new ArrayList<>(0);
        transaction = client.begin();
        committed.commit(reply);
    }

    /** Removes and returns the messages that need a basic.return after the commit. */
    List<Message> takeUnroutable() {
        List<Message> messages = unroutable;
        unroutable = new ArrayList<>(0);
        return messages;
    }

    /** Releases the prefetch capacity of the committed acknowledgements. */
    void settlementsDone(DeliveryGate gate) {
        for (Taken each : committing) {
            if (each.consumer != null) {
                gate.settled();
            }
        }
        committing = new ArrayList<>(0);
    }

    void settlementsRefused() {
        taken.addAll(committing);
        committing = new ArrayList<>(0);
    }

    /** Discards the transaction like {@link #takeBack}, and starts a new one. */
    UnackedDeliveries rollback() {
        unroutable = new ArrayList<>(0);
        UnackedDeliveries settled = takeBack();
        transaction = client.begin();
        return settled;
    }

    /** Discards the transaction; returns the deliveries it had settled, which are unacknowledged again. */
    UnackedDeliveries takeBack() {
        transaction.discard();
        taken.sort(Comparator.comparingLong(Taken::tag));
        UnackedDeliveries sorted = new UnackedDeliveries();
        for (Taken each : taken) {
            sorted.add(each.tag, each.delivery, each.consumer);
        }
        taken = new ArrayList<>(0);
        return sorted;
    }
}
