package io.sluicemq.protocol.common.producer;

import io.sluicemq.api.producer.ClientProducer;
import io.sluicemq.api.producer.ClientProducer.StopReason;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import org.jspecify.annotations.Nullable;

/**
 * Sizes a producer's credit, in messages, from a byte budget and the observed message size. After {@link #open}, credit
 * is backed by capacity reserved in the address. Otherwise only the window limits it.
 */
@LoopOwned
public abstract class ProducerWindow {

    /** The assumed message size until the first message arrives. */
    private static final int INITIAL_ESTIMATE_BYTES = 1024;

    private static final int ESTIMATE_WEIGHT = 8;

    private final ProtocolConnection connection;
    private final int windowBytes;
    private final int windowMessages;

    private @Nullable ProducerCredits credits;
    private int credit;
    private int estimateBytes = INITIAL_ESTIMATE_BYTES;
    private boolean estimated;

    protected ProducerWindow(ProtocolConnection connection, int windowBytes, int windowMessages) {
        this.connection = connection;
        this.windowBytes = windowBytes;
        this.windowMessages = windowMessages;
    }

    public abstract ClientProducer producer();

    /** Returns false while the producer is closed. */
    protected abstract boolean canGrant();

    /** Sends a change of {@link #remaining}: a grant if positive, a revocation if negative. */
    protected abstract void onCreditChanged(int deltaMessages);

    /** Returns the credit to add, given the credit that the window allows in total. */
    protected abstract int creditToGrant(int target);

    /** Returns how much of a delayed grant the producer still needs. */
    protected abstract int creditStillNeeded(int granted);

    /** Returns whether the client's transaction has acknowledgements, whose commit may free capacity. */
    protected abstract boolean hasUncommittedAcknowledgements();

    /** Returns the size of the messages that have arrived but are not admitted yet. */
    protected long waitingBytes() {
        return producer().parkedBytes();
    }

    /** Starts reserving capacity for a producer with a fixed destination. */
    public final void open(String exchange, String routingKey) {
        credits = connection.session().producers().openCredit(exchange, routingKey, producer(), new CreditListener());
    }

    public final int remaining() {
        return credit;
    }

    public final int estimateBytes() {
        return estimateBytes;
    }

    /** Returns whether the client has no credit and a request for more is pending. */
    public final boolean isWaiting() {
        return credit == 0 && credits != null && credits.isRequestPending();
    }

    private boolean isBlockedByAlarm() {
        return producer().stopReason() == StopReason.PARKED
                || (credits != null && connection.inbound().hasAlarm() && credits.isBlockedByAlarm());
    }

    /** While the message size is unknown, more than one credit could overrun a limit. */
    private int initialCredit() {
        return credits != null && credits.isLimited() ? 1 : connection.inbound().permit().initialCredit();
    }

    /** Tops up the credit if possible. Call after each publish, and when parked publishes or the permit change. */
    public final void replenish() {
        if (!canGrant() || producer().stopReason() == StopReason.THROTTLED) {
            return;
        }
        if (isBlockedByAlarm()) {
            // Credit counts messages of any size, so the unused credit of blocked producers could exhaust memory.
            revoke(credit);
            if (credits == null) {
                return;
            }
        }
        int target = Math.max(1, Math.min(windowMessages, windowBytes / Math.max(1, estimateBytes)));
        int wanted = Math.min(creditToGrant(target), estimated ? Integer.MAX_VALUE : initialCredit() - credit);
        if (wanted <= 0) {
            return;
        }
        if (credits != null) {
            request(credits, wanted);
        } else if (waitingBytes() < windowBytes) {
            change(wanted);
        }
    }

    private void request(ProducerCredits reserved, int wanted) {
        int granted = reserved.isRequestPending() ? 0 : reserved.request(wanted, estimateBytes);
        if (granted > 0) {
            change(granted);
        } else if (isWaiting()
                && producer().parkedMessages() == 0
                && hasUncommittedAcknowledgements()
                && !reserved.isBlockedByAlarm()) {
            // The commit may free the capacity that the producer waits for. A message outside it is parked.
            change(1);
        }
    }

    private void change(int deltaMessages) {
        credit += deltaMessages;
        onCreditChanged(deltaMessages);
    }

    /** Withdraws unused credit. Messages that are already in flight remain valid. */
    public final void revoke(int messages) {
        if (messages > 0) {
            change(-messages);
            release(messages);
        }
    }

    /** Counts a message that has arrived. */
    public void spend() {
        credit = Math.max(0, credit - 1);
    }

    /** Releases the capacity reserved for a message that will not be published. */
    public final void releaseUnused() {
        release(1);
    }

    private void release(int messages) {
        if (credits != null && messages > 0) {
            credits.release(messages);
        }
    }

    /** The estimate rises immediately but decays slowly, because excess credit cannot be revoked in time. */
    public final void estimate(int sizeBytes) {
        estimated = true;
        estimateBytes = Math.max(sizeBytes, estimateBytes - (estimateBytes - sizeBytes) / ESTIMATE_WEIGHT);
    }

    public final void close() {
        if (credits != null) {
            credits.close();
            credits = null;
        }
    }

    private final class CreditListener implements ProducerCredits.Listener {

        @Override
        public void onGranted(int messages) {
            int needed = creditStillNeeded(messages);
            release(messages - needed);
            change(needed);
            replenish();
        }

        @Override
        public void onRevoked(int messages) {
            change(-Math.min(credit, messages));
            replenish();
        }
    }
}
