package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;

/**
 * A transactional channel's state since its last commit or rollback (class tx). The broker buffers the work; this class
 * tracks the deliveries to restore on rollback and the messages to return on commit.
 */
@LoopOwned
final class ChannelTransaction {

    private record PendingAck(long tag, Delivery delivery, ChannelConsumer consumer) {}

    private final BrokerSession session;
    private final Consumer<String> onTimeout;
    private BrokerSession.Transaction transaction;
    private List<PendingAck> pendingAcks = new ArrayList<>(0);
    private List<PendingAck> committing = new ArrayList<>(0);
    private List<Message> unroutable = new ArrayList<>(0);
    private List<Delivery> group = new ArrayList<>(0);

    ChannelTransaction(BrokerSession session, Consumer<String> onTimeout) {
        this.onTimeout = onTimeout;
        this.session = session;
        this.transaction = session.beginTransaction(onTimeout);
    }

    /** Returns the same values as {@link BrokerSession#publish}. */
    int publish(Message message) {
        return transaction.publish(message);
    }

    /** Records an unroutable mandatory message. */
    void returnAtCommit(Message message) {
        transaction.retain(message, unroutable::add);
    }

    /** Adds a delivery to the group that the next {@link #settle} call applies to. */
    void addAck(long tag, Delivery delivery, ChannelConsumer consumer) {
        pendingAcks.add(new PendingAck(tag, delivery, consumer));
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
     * Commits and starts a new transaction. On completion, the caller must call {@link #onCommitted} or
     * {@link #onCommitFailed}.
     */
    void commit(Callback<Void> callback) {
        BrokerSession.Transaction committed = transaction;
        committing = pendingAcks;
        pendingAcks = new ArrayList<>(0);
        transaction = session.beginTransaction(onTimeout);
        committed.commit(callback);
    }

    /** Removes and returns the messages that need a basic.return after the commit. */
    List<Message> takeUnroutable() {
        List<Message> messages = unroutable;
        unroutable = new ArrayList<>(0);
        return messages;
    }

    /** Releases the prefetch capacity of the committed acknowledgements. */
    void onCommitted(ChannelDeliveryLimiter limiter) {
        for (PendingAck each : committing) {
            if (each.consumer != null) {
                limiter.onSettled();
            }
        }
        committing = new ArrayList<>(0);
    }

    void onCommitFailed() {
        pendingAcks.addAll(committing);
        committing = new ArrayList<>(0);
    }

    /** Discards the transaction like {@link #discard}, and starts a new one. */
    UnackedDeliveries rollback() {
        unroutable = new ArrayList<>(0);
        UnackedDeliveries settled = discard();
        transaction = session.beginTransaction(onTimeout);
        return settled;
    }

    /** Discards the transaction; returns the deliveries it had settled, which are unacknowledged again. */
    UnackedDeliveries discard() {
        transaction.rollback();
        pendingAcks.sort(Comparator.comparingLong(PendingAck::tag));
        UnackedDeliveries sorted = new UnackedDeliveries();
        for (PendingAck each : pendingAcks) {
            sorted.add(each.tag, each.delivery, each.consumer);
        }
        pendingAcks = new ArrayList<>(0);
        return sorted;
    }
}
