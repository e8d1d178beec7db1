package io.sluicemq.protocol.amqp010;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.consumer.DeliveryConstraint;
import io.sluicemq.api.session.XaId;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp010.codec.StructType;
import io.sluicemq.protocol.common.consumer.SessionTransaction;
import io.sluicemq.protocol.common.consumer.UnackedDeliveries;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The transfers that a session has sent, by command ID, and its transaction. Completing a transfer only restores
 * window credit; accepting, releasing or rejecting it settles the message. IDs that name nothing are ignored.
 */
@LoopOwned
final class OutgoingTransfers {

    /** Only this many recent browsed transfers can be acquired, which also keeps the result in one sequence set. */
    private static final int ACQUIRABLE_TRANSFERS = 8191;

    private static final int ENTRY_BYTES = 64;
    private static final int ENTRIES_PER_RESERVATION = 64;

    private record Candidate(long id, DeliveryConstraint message, Amqp010Subscription subscription) {}

    private final Amqp010Session session;
    private final Amqp010Connection connection;

    private UnackedDeliveries<Delivery, Amqp010Subscription> unacked = new UnackedDeliveries<>();
    /** The size in bytes of each transfer that occupies a window. */
    private UnackedDeliveries<Integer, Amqp010Subscription> incomplete = new UnackedDeliveries<>();

    private UnackedDeliveries<DeliveryConstraint, Amqp010Subscription> browsed = new UnackedDeliveries<>();
    private long reservedEntries;
    /** The subscription whose window has moved since its credit was last updated. */
    private @Nullable Amqp010Subscription moved;

    private @Nullable SessionTransaction<Amqp010Subscription> transaction;
    private boolean committing;
    private boolean released;

    OutgoingTransfers(Amqp010Session session, Amqp010Connection connection) {
        this.session = session;
        this.connection = connection;
    }

    int unackedCount() {
        return unacked.size();
    }

    void onSent(long id, Delivery delivery, Amqp010Subscription subscription) {
        if (!delivery.settled()) {
            hold(unacked, id, delivery, subscription);
        } else if (delivery.sameMessage() instanceof DeliveryConstraint message) {
            browsed.removeUpTo(id - ACQUIRABLE_TRANSFERS, (_, _, _) -> {});
            browsed.add(id, message, subscription);
            reserveMemory();
        }
    }

    private void hold(UnackedDeliveries<Delivery, Amqp010Subscription> in, long id, Delivery delivery,
            Amqp010Subscription owner) {
        delivery.releaseMessage();
        if (owner.requiresAccept()) {
            in.add(id, delivery, owner);
        } else {
            connection.settleLater(delivery, Outcome.SENT);
        }
    }

    // ---- windows

    void awaitCompletion(long id, int bytes, Amqp010Subscription subscription) {
        incomplete.add(id, bytes, subscription);
        reserveMemory();
    }

    /** The broker limits unacknowledged deliveries, but not the entries that outlive them. */
    private void reserveMemory() {
        if (incomplete.size() + browsed.size() - unacked.size() > reservedEntries) {
            BrokerError refusal =
                    connection.session().connectionMemory().reserve((long) ENTRIES_PER_RESERVATION * ENTRY_BYTES);
            if (refusal == null) {
                reservedEntries += ENTRIES_PER_RESERVATION;
            } else {
                session.fail(Amqp010Session.NO_COMMAND, refusal);
            }
        }
    }

    void onCompleted(long[] bounds) {
        remove(incomplete, bounds, (_, bytes, subscription) -> {
            if (subscription != moved) {
                updateWindow();
                moved = subscription;
            }
            subscription.onCompleted(bytes);
        });
        updateWindow();
    }

    private void updateWindow() {
        if (moved != null) {
            moved.applyWindow();
            moved = null;
        }
    }

    /** Acquired messages stay unacknowledged after their subscription is cancelled (spec, message.cancel). */
    void onCancelled(Amqp010Subscription subscription) {
        incomplete.removeByConsumer(subscription, (_, _, _) -> {});
        browsed.removeByConsumer(subscription, (_, _, _) -> {});
    }

    // ---- settlement

    void accept(long id, long[] bounds) {
        SessionTransaction<Amqp010Subscription> current = transaction;
        if (session.dtx().current() instanceof XaId xid) {
            List<Delivery> accepted = new ArrayList<>();
            remove(unacked, bounds, (_, delivery, _) -> accepted.add(delivery));
            session.dtx().xa().acknowledge(xid, accepted, _ -> false);
            session.complete(id);
        } else if (current == null) {
            settle(id, bounds, Outcome.ACCEPTED);
        } else {
            remove(unacked, bounds, current::addAck);
            current.settle(Outcome.ACCEPTED);
            session.complete(id);
        }
    }

    /** Settles transfers outside any transaction. The command completes when every dequeue is durable. */
    void settle(long id, long[] bounds, Outcome outcome) {
        Completion completion = new Completion(connection.loop()) {
            @Override
            protected void complete(@Nullable BrokerError error) {
                if (error == null) {
                    session.complete(id);
                } else {
                    session.fail(id, error);
                }
            }
        };
        remove(unacked, bounds, (_, delivery, _) -> {
            completion.addPending();
            delivery.settle(outcome, completion);
        });
        completion.seal();
    }

    private static <D> void remove(
            UnackedDeliveries<D, Amqp010Subscription> from, long[] bounds,
            UnackedDeliveries.Visitor<D, Amqp010Subscription> visitor) {
        for (int i = 0; i < bounds.length; i += 2) {
            from.removeRange(bounds[i], bounds[i + 1], visitor);
        }
    }

    /** Takes the browsed messages that are still available out of their queues (spec, message.acquire). */
    void acquire(long id, long[] bounds) {
        Acquisition acquisition = new Acquisition(id);
        remove(browsed, bounds, (transfer, message, subscription) -> acquisition.candidates.put(transfer,
                new Candidate(transfer, message, subscription)));
        session.commands().beginRequest();
        acquisition.next();
    }

    private final class Acquisition {
        private final long id;
        private final TreeMap<Long, Candidate> candidates = new TreeMap<>();
        private final UnackedDeliveries<Delivery, Amqp010Subscription> acquired = new UnackedDeliveries<>();
        private final List<Long> bounds = new ArrayList<>();

        Acquisition(long id) {
            this.id = id;
        }

        void next() {
            Map.Entry<Long, Candidate> first = candidates.pollFirstEntry();
            if (first == null || !session.isOpen()) {
                finish();
                return;
            }
            Candidate candidate = first.getValue();
            Amqp010Subscription owner = candidate.subscription();
            Callback<@Nullable Delivery> callback =
                    Callback.<@Nullable Delivery>of(delivery -> onResult(candidate, delivery), error -> {
                        session.fail(id, error);
                        finish();
                    });
            connection.session().consumers().get(owner.queue(), false, candidate.message(), owner::onAckTimeout,
                    callback);
        }

        private void onResult(Candidate candidate, @Nullable Delivery delivery) {
            if (delivery != null) {
                delivery.releaseMessage();
                acquired.add(candidate.id(), delivery, candidate.subscription());
            }
            connection.loop().execute(this::next);
        }

        private void finish() {
            UnackedDeliveries<Delivery, Amqp010Subscription> held = new UnackedDeliveries<>();
            acquired.removeUpTo(Long.MAX_VALUE, (transfer, delivery, owner) -> {
                if (session.isOpen()) {
                    hold(held, transfer, delivery, owner);
                    bounds.addAll(List.of(transfer, transfer));
                } else {
                    delivery.settle(Outcome.RELEASED);
                }
            });
            unacked.restore(held);
            long[] ranges = bounds.stream().mapToLong(Long::longValue).toArray();
            session.respond(id, StructType.ACQUIRED.builder().setRanges("transfers", ranges));
            session.commands().endRequest();
        }
    }

    // ---- transactions

    @Nullable
    SessionTransaction<Amqp010Subscription> transaction() {
        return transaction;
    }

    void selectTransactions(long id) {
        if (transaction == null) {
            transaction = new SessionTransaction<>(
                    connection.session(),
                    reason -> session.fail(Amqp010Session.NO_COMMAND, ExecutionError.PRECONDITION_FAILED, reason));
        }
        session.complete(id);
    }

    void commit(long id) {
        SessionTransaction<Amqp010Subscription> current = requireTransaction(id);
        if (current == null) {
            return;
        }
        committing = true;
        session.commands().beginRequest();
        current.commit(Callback.then(
                () -> {
                    current.onCommitted(_ -> {});
                    session.complete(id);
                    endCommit();
                },
                error -> {
                    current.onCommitFailed();
                    session.fail(id, error);
                    endCommit();
                }));
    }

    private void endCommit() {
        committing = false;
        if (released) {
            release(Outcome.REQUEUED);
        }
        session.commands().endRequest();
    }

    /** The messages that the transaction accepted stay acquired until the client releases them (spec, tx.rollback). */
    void rollback(long id) {
        SessionTransaction<Amqp010Subscription> current = requireTransaction(id);
        if (current != null) {
            unacked.restore(current.rollback());
            session.complete(id);
        }
    }

    private @Nullable SessionTransaction<Amqp010Subscription> requireTransaction(long id) {
        if (transaction == null) {
            session.fail(id, ExecutionError.ILLEGAL_STATE, "session is not transactional");
        }
        return transaction;
    }

    /** Settles all unacknowledged messages with the outcome. Those of a commit in flight follow if it fails. */
    void release(Outcome outcome) {
        released = true;
        if (transaction != null && !committing) {
            unacked.restore(transaction.discard());
            transaction = null;
        }
        unacked.removeUpTo(Long.MAX_VALUE, (_, delivery, _) -> {
            delivery.origin().markRedelivered();
            delivery.settle(outcome);
        });
        // Parked publishes keep the session reachable, so drop the arrays.
        unacked = new UnackedDeliveries<>();
        incomplete = new UnackedDeliveries<>();
        browsed = new UnackedDeliveries<>();
        connection.session().connectionMemory().adjust(-reservedEntries * ENTRY_BYTES);
        reservedEntries = 0;
    }
}
