package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.api.ConsumerSink;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.api.Producer;
import io.sluicemq.api.Reply;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.Answer;
import io.sluicemq.protocol.amqp10.terminus.TerminusError;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.transactions.TransactionErrors;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.LinkError;

/** A connection's open transactions (part 4). A transaction may span links and sessions. */
@LoopOwned
final class Transactions {

    static final Symbol UNKNOWN_ID = TransactionErrors.UNKNOWN_ID;

    /** The limit per connection, including transactions that are committing. */
    static final int MOST = 1024;

    /** Estimated memory per uncommitted outcome. */
    private static final int RETIRED_BYTES = 160;

    /** The rollback cause for a transaction that acknowledges deliveries of a disconnected slow consumer. */
    static final TerminusError CUT = new TerminusError(
            AmqpError.RESOURCE_LIMIT_EXCEEDED,
            ConsumerSink.TOO_SLOW + " Its link was detached and the deliveries in this transaction were revoked");

    static final TerminusError ENDED = new TerminusError(
            LinkError.DETACH_FORCED,
            "a delivery acknowledged in this transaction was revoked because its link was detached");

    private final ConnectionSession connection;
    private final Map<Long, Transaction> open = new HashMap<>();
    private int committing;
    private long nextId = 1;

    Transactions(ConnectionSession connection) {
        this.connection = connection;
    }

    /** Starts a transaction; returns null if the limit is reached. */
    Transaction declare(CoordinatorLink by) {
        if (open.size() + committing >= MOST) {
            return null;
        }
        Transaction transaction = new Transaction(nextId++, by);
        open.put(transaction.number, transaction);
        return transaction;
    }

    /** Returns null if the ID is unknown or the transaction is being discharged. */
    Transaction find(Binary id) {
        if (id == null || id.getLength() != Long.BYTES) {
            return null;
        }
        Transaction found = open.get(ByteBuffer.wrap(id.asByteArray()).getLong());
        return found == null || found.discharge != null ? null : found;
    }

    /** Rolls back the transactions of a detached coordinator link (part 4, §4.4.2). */
    void end(CoordinatorLink by) {
        for (Transaction each : List.copyOf(open.values())) {
            if (each.by == by && each.discharge == null) {
                each.rollBack();
            }
        }
    }

    /** Marks every transaction that acknowledges deliveries of this link as rollback-only. */
    void doom(ConsumerLink cut) {
        for (Transaction each : open.values()) {
            if (each.retired.containsKey(cut)) {
                each.doom(CUT);
            }
        }
    }

    /** Marks the transaction in {@code state}, if any, as rollback-only: the sender may never receive an outcome. */
    void lost(DeliveryState state, Symbol condition, String why) {
        Transaction transaction = state instanceof TransactionalState in ? find(in.getTxnId()) : null;
        if (transaction != null) {
            transaction.doom(condition, why);
        }
    }

    /** Requeues a disconnected slow consumer's deliveries that have uncommitted outcomes. */
    void takeBack(ConsumerLink cut) {
        for (Transaction each : open.values()) {
            each.takeBack(cut);
        }
    }

    void end() {
        for (Transaction each : List.copyOf(open.values())) {
            each.rollBack();
        }
    }

    /** Publishes and acknowledgements that take effect atomically. */
    final class Transaction {

        /** @param number the order within the transaction */
        private record Retired(long number, Sent sent, Outcome outcome, DeliveryState state, boolean settled) {}

        private final long number;
        private final CoordinatorLink by;
        private final Client.Transaction work = connection.client().begin();
        /** Uncommitted outcomes, grouped by link so that one link's deliveries can be revoked. */
        private final Map<ConsumerLink, List<Retired>> retired = new LinkedHashMap<>();
        private final TransactionalState accepted;
        /** The number of messages awaiting address lookup. A commit waits for them. */
        private int underWay;
        private long retirements;
        /** The callback of a commit that is waiting for lookups. */
        private Answer<Void> discharge;
        /** Non-null if the transaction is rollback-only. */
        private TerminusError doom;
        private boolean over;

        private Transaction(long number, CoordinatorLink by) {
            this.number = number;
            this.by = by;
            this.accepted = new TransactionalState().setTxnId(id()).setOutcome(Accepted.getInstance());
        }

        Binary id() {
            return new Binary(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
        }

        /** Returns the provisional accepted state for deliveries in this transaction. */
        TransactionalState accepted() {
            return accepted;
        }

        int publish(Message message, Producer producer) {
            return work.publish(message, producer);
        }

        boolean isOver() {
            return over;
        }

        /** Delays any commit until the matching {@link #arrived}. */
        void expect() {
            underWay++;
        }

        void arrived() {
            underWay--;
            if (underWay == 0 && discharge != null && !over) {
                finish(discharge);
            }
        }

        /**
         * Prevents a commit without a rejected or lost message. The sender may not check outcomes before committing,
         * and receives none for pre-settled messages.
         */
        void doom(Symbol condition, String why) {
            doom(new TerminusError(condition, "a message in the transaction was rejected: " + why));
        }

        void doom(TerminusError why) {
            if (doom == null) {
                doom = why;
            }
        }

        /** Requeues immediately instead of at discharge, because other consumers may be waiting. */
        private void takeBack(ConsumerLink link) {
            List<Retired> taken = retired.remove(link);
            if (taken == null) {
                return;
            }
            for (Retired each : taken) {
                link.session().sent().remove(each.sent.id());
                if (!each.settled) {
                    link.session().tookBack(each.sent.id(), CUT); // may be acknowledged again later
                }
                connection.settleLater(each.sent.delivery(), Outcome.REQUEUED);
            }
            connection.holdsMemory(-(long) RETIRED_BYTES * taken.size());
        }

        /** Adds an outcome. On commit, {@code state} is echoed to the receiver unless it has settled the delivery. */
        void retire(Sent sent, Outcome outcome, DeliveryState state, boolean settled) {
            connection.holdsMemory(RETIRED_BYTES);
            retired.computeIfAbsent(sent.link(), link -> new ArrayList<>())
                    .add(new Retired(retirements++, sent, outcome, state, settled));
        }

        void rollBack() {
            open.remove(number);
            over = true;
            work.discard();
            giveBack();
        }

        /** Requeues deliveries that the receiver has settled or detached from; the rest stay with the receiver. */
        private void giveBack() {
            for (Retired each : inOrder()) {
                if (each.settled || each.sent.isForgotten() || !each.sent.link().attached()) {
                    each.sent.link().session().sent().remove(each.sent.id());
                    connection.settleLater(each.sent.delivery(), Outcome.REQUEUED);
                } else {
                    each.sent.unbind();
                }
            }
            forgetRetired();
        }

        private List<Retired> inOrder() {
            if (retired.size() == 1) {
                return retired.values().iterator().next();
            }
            return retired.values().stream()
                    .flatMap(List::stream)
                    .sorted(Comparator.comparingLong(Retired::number))
                    .toList();
        }

        private void forgetRetired() {
            long count = retired.values().stream().mapToLong(List::size).sum();
            connection.holdsMemory(-RETIRED_BYTES * count);
            retired.clear();
        }

        /** @param answer fails if the transaction was rolled back */
        void commit(Answer<Void> answer) {
            if (underWay > 0) {
                discharge = answer;
            } else {
                finish(answer);
            }
        }

        private void finish(Answer<Void> answer) {
            if (doom != null) {
                rollBack();
                answer.refused(doom);
                return;
            }
            open.remove(number);
            over = true;
            committing++;
            Outcome run = null;
            List<Delivery> deliveries = new ArrayList<>();
            for (Retired each : inOrder()) {
                if (each.outcome != run && !deliveries.isEmpty()) {
                    work.settle(deliveries, run);
                    deliveries = new ArrayList<>();
                }
                run = each.outcome;
                deliveries.add(each.sent.delivery());
            }
            if (!deliveries.isEmpty()) {
                work.settle(deliveries, run);
            }
            work.commit(new Reply<>() {
                @Override
                public void done(Void result) {
                    committing--;
                    for (Retired each : inOrder()) {
                        if (!each.settled) {
                            each.sent.link().outcomes().outcomeFinal(each.sent, each.state);
                        }
                    }
                    forgetRetired();
                    answer.done(null);
                }

                @Override
                public void failed(BrokerError error) {
                    committing--;
                    giveBack();
                    answer.refused(TerminusError.of(error));
                }
            });
        }
    }
}
