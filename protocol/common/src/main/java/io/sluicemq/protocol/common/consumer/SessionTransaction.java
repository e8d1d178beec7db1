package io.sluicemq.protocol.common.consumer;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.TransactionalPublisher;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A transactional channel's state since its last commit or rollback. The broker buffers the work; this class
 * tracks the deliveries to restore on rollback and the messages to return on commit.
 */
@LoopOwned
public final class SessionTransaction<C extends @Nullable Object> implements TransactionalPublisher {

    private record PendingAck<C extends @Nullable Object>(long tag, Delivery delivery, C consumer) {}

    private final BrokerSession session;
    private final Consumer<String> onTimeout;
    private BrokerSession.Transaction transaction;
    private List<PendingAck<C>> pendingAcks = new ArrayList<>(0);
    private List<PendingAck<C>> committing = new ArrayList<>(0);
    private List<Message> unroutable = new ArrayList<>(0);
    private List<Delivery> group = new ArrayList<>(0);

    public SessionTransaction(BrokerSession session, Consumer<String> onTimeout) {
        this.onTimeout = onTimeout;
        this.session = session;
        this.transaction = session.beginTransaction(onTimeout);
    }

    @Override
    public PublishResult publish(Message message) {
        return transaction.publish(message);
    }

    @Override
    public PublishResult publish(Message message, Producer producer) {
        return transaction.publish(message, producer);
    }

    /** Records an unroutable mandatory message. */
    public void returnAtCommit(Message message) {
        transaction.retain(message, unroutable::add);
    }

    /** Adds a delivery to the group that the next {@link #settle} call applies to. */
    public void addAck(long tag, Delivery delivery, C consumer) {
        pendingAcks.add(new PendingAck<C>(tag, delivery, consumer));
        group.add(delivery);
    }

    /** Sets the outcome that the current group receives on commit. */
    public void settle(Outcome outcome) {
        if (!group.isEmpty()) {
            transaction.settle(group, outcome);
            group = new ArrayList<>();
        }
    }

    /**
     * Commits and starts a new transaction. On completion, the caller must call {@link #onCommitted} or
     * {@link #onCommitFailed}.
     */
    public void commit(Callback<@Nullable Void> callback) {
        BrokerSession.Transaction committed = transaction;
        committing = pendingAcks;
        pendingAcks = new ArrayList<>(0);
        transaction = session.beginTransaction(onTimeout);
        committed.commit(callback);
    }

    /** Removes and returns the messages that must be returned to the client after the commit. */
    public List<Message> takeUnroutable() {
        List<Message> messages = unroutable;
        unroutable = new ArrayList<>(0);
        return messages;
    }

    /** Passes the consumer of each committed acknowledgement to {@code acknowledged}. */
    public void onCommitted(Consumer<C> acknowledged) {
        List<PendingAck<C>> committed = committing;
        committing = new ArrayList<>(0);
        committed.forEach(each -> acknowledged.accept(each.consumer));
    }

    public void onCommitFailed() {
        pendingAcks.addAll(committing);
        committing = new ArrayList<>(0);
    }

    /** Discards the transaction like {@link #discard}, and starts a new one. */
    public UnackedDeliveries<Delivery, C> rollback() {
        unroutable = new ArrayList<>(0);
        UnackedDeliveries<Delivery, C> settled = discard();
        transaction = session.beginTransaction(onTimeout);
        return settled;
    }

    /** Discards the transaction; returns the deliveries it had settled, which are unacknowledged again. */
    public UnackedDeliveries<Delivery, C> discard() {
        transaction.rollback();
        pendingAcks.sort(Comparator.comparingLong(PendingAck::tag));
        UnackedDeliveries<Delivery, C> sorted = new UnackedDeliveries<>();
        for (PendingAck<C> each : pendingAcks) {
            sorted.add(each.tag, each.delivery, each.consumer);
        }
        pendingAcks = new ArrayList<>(0);
        return sorted;
    }
}
