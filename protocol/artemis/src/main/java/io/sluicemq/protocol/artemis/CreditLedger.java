package io.sluicemq.protocol.artemis;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.LoopOwned;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Grants the credit that a {@link CoreProducer} requests, in full, as soon as the address accepts its next message.
 *
 * <p>A client with too little credit for its next message waits without asking again and looks idle, so a partial grant
 * would be a wait that no event ends. Admission control enforces the limits for the messages that have credit.
 */
@LoopOwned
final class CreditLedger implements ProducerCredits.Listener {
    private static final int INITIAL_SIZE_BYTES = 1024 + Message.OVERHEAD_BYTES;

    private final CoreProducer producer;
    private final CoreSession session;

    /** The destination of the producer's open {@link ProducerCredits}. */
    private @Nullable PublishDestination reservedIn;

    private int owedBytes;

    /** The expected {@link Message#sizeBytes} of the next message. */
    private int sizeBytes = INITIAL_SIZE_BYTES;

    CreditLedger(CoreProducer producer, CoreSession session) {
        this.producer = producer;
        this.session = session;
    }

    void onRequest(int bytes) {
        owedBytes = (int) Math.min(Integer.MAX_VALUE, (long) owedBytes + bytes);
        update();
    }

    void onPublished(int messageBytes) {
        sizeBytes = messageBytes;
        update();
    }

    /** Grants the requested credit, or waits for capacity or for the producer's parked messages. */
    void update() {
        if (!producer.isFlowActive()) {
            close();
        } else if (owedBytes > 0 && producer.isOpen()) {
            PublishDestination destination = producer.creditDestination();
            if (destination == null) {
                grantAll();
            } else if (producer.parkedMessages() > 0) {
                close();
            } else {
                grantIfAccepted(open(destination));
            }
        }
    }

    private ProducerCredits open(PublishDestination to) {
        if (producer.credit() instanceof ProducerCredits credits && to.equals(reservedIn)) {
            return credits;
        }
        close();
        reservedIn = to;
        String key = Objects.requireNonNullElse(to.routingKey(), "");
        return session.connection.session().producers().openCredit(to.exchange(), key, producer, this);
    }

    private void grantIfAccepted(ProducerCredits credits) {
        if (credits.messages() > 0 && credits.isBlockedByAlarm()) {
            credits.release(credits.messages());
        }
        if (credits.messages() == 0 && !credits.isRequestPending()) {
            credits.request(1, sizeBytes);
        }
        if (credits.messages() == 0) {
            return;
        }
        if (credits.isLimited() && !session.transaction.includesSends()) {
            grant(); // without the reservation, capacity for one message would release every waiting producer
        } else {
            grantAll(); // a commit reserves its own capacity
        }
    }

    /** Grants the requested credit without reserving capacity. */
    void grantAll() {
        grant();
        close();
    }

    private void grant() {
        if (owedBytes > 0 && producer.isOpen()) {
            producer.sendCredit(owedBytes);
            owedBytes = 0;
        }
    }

    boolean owesCredit() {
        return owedBytes > 0;
    }

    /** Releases the reserved capacity and stops waiting, until the next {@link #update}. */
    void close() {
        if (producer.credit() instanceof ProducerCredits credits) {
            credits.close();
        }
    }

    @Override
    public void onGranted(int messages) {
        update();
    }

    /** The client keeps its credit. Admission control blocks a message for which there is no capacity. */
    @Override
    public void onRevoked(int messages) {}
}
