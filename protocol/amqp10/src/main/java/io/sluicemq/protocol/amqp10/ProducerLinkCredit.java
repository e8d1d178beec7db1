package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Producer;
import io.sluicemq.api.ProducerCredits;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.PublishDestination;

/**
 * Grants link credit to a producer (part 2, §2.6.7).
 *
 * <p>Credit is backed by capacity reserved in the target address ({@link ProducerCredits}). An anonymous relay link has no
 * fixed address, so only its window limits it. Invariant: the peer's credit never exceeds {@code credit}.
 */
@LoopOwned
final class ProducerLinkCredit {

    /** The assumed message size until the first message arrives. */
    private static final int INITIAL_ESTIMATE_BYTES = 1024;

    private static final int ESTIMATE_WEIGHT = 8;

    private final ProducerLink link;
    private final LinkProducer producer;

    private ProducerCredits credits;
    private int deliveryCount;
    private int credit;
    /** The highest delivery-count ever permitted. Transfers up to it remain valid after credit is revoked. */
    private int highestLimit;

    /** The most credit that the peer has held. */
    private int peakCredit;
    private int estimateBytes = INITIAL_ESTIMATE_BYTES;
    private boolean estimated;
    private boolean throttled;
    /** The size of the messages awaiting address lookup. */
    private long resolvingBytes;

    ProducerLinkCredit(ProducerLink link, int initialDeliveryCount) {
        this.link = link;
        this.producer = new LinkProducer();
        this.deliveryCount = initialDeliveryCount;
        this.highestLimit = initialDeliveryCount;
    }

    private Amqp10Connection connection() {
        return link.connection();
    }

    Producer producer() {
        return producer;
    }

    /** Starts reserving capacity for a link with a fixed destination. */
    void open(PublishDestination to) {
        credits = connection().client().openCredit(to.exchange(), to.routingKey(), producer, new CreditListener());
    }

    int remaining() {
        return credit;
    }

    /** Returns whether the peer has no credit and a request for more is pending. */
    boolean isWaiting() {
        return credit == 0 && credits != null && credits.isRequestPending();
    }

    boolean isZero() {
        return credit == 0;
    }

    boolean permitsDelivery() {
        return deliveryCount - highestLimit < (link.toleratesCreditOverrun() ? peakCredit : 0);
    }

    // ---- granting credit

    /** While the message size is unknown, more than one credit could overrun the address or memory limit. */
    private boolean isProbing() {
        return !estimated
                && ((credits != null && credits.isLimited()) || connection().client().isResourceAlarmActive());
    }

    boolean isBlockedByAlarm() {
        return connection().resourcesLow() && (credits == null || credits.isBlockedByAlarm());
    }

    private int targetCredit() {
        int byBytes = connection().options().windowBytes() / Math.max(1, estimateBytes);
        return Math.max(1, Math.min(connection().options().windowMessages(), byBytes));
    }

    /** Tops up the credit once half of it is used, unless the producer is blocked or throttled. */
    void replenish() {
        if (!link.canGrantCredit() || throttled) {
            return;
        }
        if (isBlockedByAlarm()) {
            // Credit counts messages of any size, so the unused credit of blocked links could exhaust memory.
            revoke(credit);
            if (credits == null) {
                return;
            }
        }
        int wanted = Math.min(link.creditToGrant(targetCredit()), isProbing() ? 1 - credit : Integer.MAX_VALUE);
        if (wanted <= 0) {
            return;
        }
        if (credits == null) {
            if (producer.parkedBytes() + resolvingBytes < connection().options().windowBytes()) {
                grant(wanted);
            }
        } else if (!credits.isRequestPending()) {
            int granted = credits.request(wanted, estimateBytes);
            if (granted > 0) {
                grant(granted);
            }
        }
        if (isWaiting()
                && producer.parkedMessages() == 0
                && connection().transactions().hasAcknowledgements(link.session())
                && !credits.isBlockedByAlarm()) {
            // The commit may free the capacity that this link waits for. A message outside the transaction is parked.
            grant(1);
        }
    }

    private void grant(int messages) {
        credit += messages;
        peakCredit = Math.max(peakCredit, credit);
        if (deliveryCount + credit - highestLimit > 0) {
            highestLimit = deliveryCount + credit;
        }
        sendFlow();
    }

    void sendFlow() {
        link.sendFlow(deliveryCount, credit);
    }

    /** Withdraws unused credit. Deliveries that are already in flight remain valid. */
    void revoke(int messages) {
        if (messages > 0) {
            credit -= messages;
            sendFlow();
            if (credits != null) {
                credits.release(messages);
            }
        }
    }

    int estimateBytes() {
        return estimateBytes;
    }

    private final class CreditListener implements ProducerCredits.Listener {
        @Override
        public void onGranted(int messages) {
            if (link.attached()) {
                int needed = link.creditStillNeeded(messages);
                if (needed < messages) {
                    credits.release(messages - needed);
                }
                grant(needed);
                replenish();
            }
        }

        @Override
        public void onRevoked(int messages) {
            if (link.attached()) {
                credit = Math.max(0, credit - messages);
                sendFlow();
                replenish();
            }
        }
    }

    private final class LinkProducer extends Producer {

        LinkProducer() {
            super(connection().loop());
        }

        @Override
        public String description() {
            return "link '" + link.name() + "' of session " + link.session().channel();
        }

        @Override
        protected void onParkedChanged() {
            replenish();
        }

        @Override
        public void onRejected(BrokerError error) {
            link.onPresettledRejected(error);
        }

        @Override
        protected void onThrottleChanged(boolean throttle) {
            throttled = throttle;
            if (!throttle) {
                replenish();
            }
        }
    }

    // ---- consuming credit

    void spend() {
        deliveryCount++;
        credit = Math.max(0, credit - 1);
    }

    /** §2.6.14 does not say whether an aborted delivery consumes credit, so one extra delivery is tolerated. */
    void spendOnAborted() {
        spend();
        highestLimit++;
        releaseUnused();
    }

    /** Releases the capacity reserved for a delivery that will not be published. */
    void releaseUnused() {
        if (credits != null) {
            credits.release(1);
        }
    }

    /** The estimate rises immediately but decays slowly, because excess credit cannot be revoked in time. */
    void estimate(int sizeBytes) {
        estimated = true;
        if (sizeBytes > estimateBytes) {
            estimateBytes = sizeBytes;
        } else {
            estimateBytes -= (estimateBytes - sizeBytes) / ESTIMATE_WEIGHT;
        }
    }

    void addResolvingBytes(int deltaBytes) {
        resolvingBytes += deltaBytes;
        connection().addMemoryBytes(deltaBytes);
    }

    void close() {
        if (credits != null) {
            credits.close();
            credits = null;
        }
    }
}
