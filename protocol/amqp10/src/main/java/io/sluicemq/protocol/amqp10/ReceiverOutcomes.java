package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.AmqpFault;
import io.sluicemq.protocol.amqp10.terminus.LinkEnd;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Modified;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.messaging.Released;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Disposition;

/**
 * Settles a consumer link's deliveries by disposition (part 3, §3.4), by default-outcome, or when the link ends.
 *
 * <p>Invariant: a delivery is settled in its queue once, by its first outcome or by that outcome's transaction.
 */
@LoopOwned
final class ReceiverOutcomes {

    private final ConsumerLink link;
    /** The source in the peer's attach; may be null. */
    private final Source wanted;

    ReceiverOutcomes(ConsumerLink link, Source wanted) {
        this.link = link;
        this.wanted = wanted;
    }

    private AmqpSession session() {
        return link.session();
    }

    void disposed(Sent sent, Disposition disposition) {
        DeliveryState state = disposition.getState();
        if (sent.isBound()) {
            if (disposition.getSettled()) {
                sent.forgotten();
            }
            return;
        }
        if (state instanceof TransactionalState transactional) {
            Transactions.Transaction transaction = link.connection().transactions().find(transactional.getTxnId());
            if (transaction == null) {
                link.detach(AmqpFault.link(Transactions.UNKNOWN_ID, "disposition refers to an unknown transaction"));
                return;
            }
            if (link.isCut()) {
                transaction.doom(Transactions.CUT); // the delivery is about to be revoked
                return;
            }
            DeliveryState said = (DeliveryState) transactional.getOutcome();
            Outcome outcome = outcome(said);
            if (outcome == null && disposition.getSettled()) {
                outcome = defaultOutcome();
            }
            if (outcome != null) {
                sent.bind();
                if (disposition.getSettled()) {
                    session().sent().remove(sent.id());
                }
                transaction.retire(sent, outcome, said, disposition.getSettled());
            }
            return;
        }
        Outcome outcome = outcome(state);
        if (disposition.getSettled()) {
            session().sent().remove(sent.id());
            sent.delivery().settle(outcome == null ? defaultOutcome() : outcome);
        } else if (outcome != null) {
            sent.bind();
            var owed = sent.owed(state);
            owed.hold();
            sent.delivery().settle(outcome, owed);
            owed.handedOut();
        }
    }

    /** Returns null for a non-terminal state. */
    static Outcome outcome(DeliveryState state) {
        return switch (state) {
            case Accepted s -> Outcome.ACCEPTED;
            case Rejected s -> Outcome.REJECTED;
            case Released s -> Outcome.RETURNED;
            case Modified s -> {
                if (s.isUndeliverableHere()) {
                    yield s.isDeliveryFailed() ? Outcome.REQUEUED_ELSEWHERE : Outcome.RETURNED_ELSEWHERE;
                }
                yield s.isDeliveryFailed() ? Outcome.REQUEUED : Outcome.RETURNED;
            }
            case null, default -> null;
        };
    }

    /** Applies to deliveries settled without an outcome (part 3, §3.5.3, default-outcome). */
    private Outcome defaultOutcome() {
        Outcome outcome = wantedDefaultOutcome();
        return outcome == null ? Outcome.RETURNED : outcome;
    }

    private Outcome wantedDefaultOutcome() {
        return wanted == null ? null : outcome((DeliveryState) wanted.getDefaultOutcome());
    }

    /**
     * Returns the outcome for deliveries left unsettled when the link ends. The default outcome applies if the source
     * is destroyed (part 3, §3.5.3), unless it only marks the delivery as failed. JMS clients always request that, and
     * it would eventually dead-letter prefetched messages that no application has seen.
     *
     * @param orderly whether the peer knows which deliveries it received
     */
    Outcome atEnd(TerminusExpiryPolicy expiry, LinkEnd how, boolean orderly) {
        boolean destroyed = how.ends(expiry)
                || expiry == TerminusExpiryPolicy.CONNECTION_CLOSE && !link.connection().running();
        Outcome byDefault = destroyed ? wantedDefaultOutcome() : null;
        if (byDefault != null && byDefault != Outcome.REQUEUED) {
            return byDefault;
        }
        // A peer that disconnected abruptly may have processed the messages.
        return orderly ? Outcome.RETURNED : Outcome.REQUEUED;
    }

    /** Settles the delivery for a receiver that is waiting for confirmation of its outcome. */
    void outcomeFinal(Sent sent, DeliveryState state) {
        session().sent().remove(sent.id());
        if (state instanceof Accepted) {
            session().settlements().sentAccepted(sent.id());
        } else {
            session().settlements().sentOther(sent.id(), state);
        }
    }
}
