package io.sluicemq.protocol.artemis;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Grants the credit that a {@link CoreProducer} requests in installments, each backed by reserved capacity. Credit
 * counts a message's encoded bytes (its cost); capacity counts its {@link Message#sizeBytes}.
 *
 * <p>Credit cannot be revoked, and its reservation lapses if it is unused while others wait, so an installment is a
 * small part of the free capacity. A client with too little credit for its next message waits without asking again and
 * looks idle. The installments of a silent client therefore grow in steps, until its request is granted in full.
 */
@LoopOwned
final class CreditLedger implements ProducerCredits.Listener {
    private static final int INSTALLMENTS_PER_SHARE = 32;
    private static final int INITIAL_COST_BYTES = 1024;
    private static final int ESTIMATE_WEIGHT = 64;

    /** The silence before each step. A step quadruples the installment, and the last one grants the rest. */
    private static final long[] STEP_MILLIS = {250, 1000, 3000};

    private final CoreProducer producer;
    private final CoreSession session;

    /** The destination of the producer's open {@link ProducerCredits}. */
    private @Nullable PublishDestination reservedIn;

    /** The first request, which is the client's window. It requests more at once only for a message of that cost. */
    private int windowBytes;

    private int owedBytes;

    /** Credit granted minus credit spent. It can be negative, because large messages are paid for afterwards. */
    private long heldBytes;

    private int costBytes = INITIAL_COST_BYTES;

    /** The largest recent cost; 0 until one is known. */
    private int maxCostBytes;

    private int sizeBytes = INITIAL_COST_BYTES + Message.OVERHEAD_BYTES;
    private int step;
    private Loop.@Nullable Timer stepTimer;

    CreditLedger(CoreProducer producer, CoreSession session) {
        this.producer = producer;
        this.session = session;
    }

    void onRequest(int bytes) {
        windowBytes = windowBytes == 0 ? bytes : windowBytes;
        owedBytes = (int) Math.min(Integer.MAX_VALUE, (long) owedBytes + bytes);
        if (owedBytes > windowBytes) {
            maxCostBytes = Math.max(maxCostBytes, owedBytes);
        }
        update();
    }

    /** Charges a regular message. */
    void onMessage(int bytes) {
        heldBytes = Math.max(0, heldBytes - bytes);
        costBytes = bytes;
        maxCostBytes = Math.max(bytes, maxCostBytes - Math.ceilDiv(maxCostBytes - bytes, ESTIMATE_WEIGHT));
    }

    /** Charges a packet of a large message. */
    void onLargePart(int bytes) {
        heldBytes -= bytes;
    }

    void onPublished(int messageBytes) {
        sizeBytes = messageBytes;
        step = 0;
        stopTimer();
        update();
    }

    /** Grants as much of the requested credit as the capacity allows, or waits for capacity. */
    void update() {
        if (!producer.isFlowActive()) {
            close();
        } else if (owedBytes > 0 && producer.isOpen()) {
            PublishDestination destination = producer.creditDestination();
            if (destination == null) {
                grantAll();
            } else {
                grantBacked(open(destination));
            }
        }
    }

    private ProducerCredits open(PublishDestination to) {
        if (producer.credit() instanceof ProducerCredits credits && to.equals(reservedIn)) {
            return credits;
        }
        release();
        reservedIn = to;
        String key = Objects.requireNonNullElse(to.routingKey(), "");
        return session.connection.session().producers().openCredit(to.exchange(), key, producer, this);
    }

    private void grantBacked(ProducerCredits credits) {
        if (credits.messages() > 0 && credits.isBlockedByAlarm()) {
            credits.release(credits.messages());
        }
        int missing = credits.isRequestPending() ? 0 : wantedMessages(credits) - credits.messages();
        if (missing > 0) {
            credits.request(missing, sizeBytes);
        }
        if (credits.messages() == 0) {
            stopTimer();
        } else if (!credits.isLimited() || step == STEP_MILLIS.length) {
            grantAll();
        } else {
            // The margin admits a message that is larger than the last, but not another one of a similar cost.
            long marginBytes = Math.max(0L, maxCostBytes - costBytes) + costBytes / 2;
            grant(Math.clamp((long) credits.messages() * costBytes + marginBytes - heldBytes, 0, owedBytes));
            if (session.transaction.includesSends()) {
                release(); // a commit reserves its own capacity
            }
            if (owedBytes > 0 && stepTimer == null) {
                stepTimer = producer.loop().schedule(TimeUnit.MILLISECONDS.toNanos(STEP_MILLIS[step]), this::nextStep);
            }
        }
    }

    /** Returns how many messages to back: an installment, or the credit that the client already holds. */
    private int wantedMessages(ProducerCredits credits) {
        long share = (long) credits.messages() + credits.fairShare(sizeBytes);
        long installment = Math.max(1, share / INSTALLMENTS_PER_SHARE) << (2 * step);
        long requested = Math.ceilDiv(heldBytes + owedBytes, costBytes);
        long wanted = Math.min(Math.max(installment, heldBytes / costBytes), requested);
        return Math.clamp(Math.min(wanted, share), 1, Integer.MAX_VALUE);
    }

    private void nextStep() {
        stepTimer = null;
        step++;
        update();
    }

    /** Grants the requested credit without reserving capacity. */
    void grantAll() {
        grant(owedBytes);
        close();
    }

    private void grant(int bytes) {
        if (bytes > 0 && producer.isOpen()) {
            // A client discards its credit when it sees a failure, and must not be left waiting for the rest.
            boolean fails = producer.reportsRejection();
            producer.sendCredit(fails ? owedBytes : bytes);
            owedBytes = fails ? 0 : owedBytes - bytes;
            heldBytes = fails ? 0 : heldBytes + bytes;
        }
        if (owedBytes == 0) {
            step = 0;
            stopTimer();
        }
    }

    boolean owesCredit() {
        return owedBytes > 0;
    }

    /** Releases the reserved capacity and stops waiting, until the next {@link #update}. */
    void close() {
        stopTimer();
        release();
    }

    private void release() {
        if (producer.credit() instanceof ProducerCredits credits) {
            credits.close();
        }
    }

    private void stopTimer() {
        if (stepTimer != null) {
            stepTimer.cancel();
            stepTimer = null;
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
