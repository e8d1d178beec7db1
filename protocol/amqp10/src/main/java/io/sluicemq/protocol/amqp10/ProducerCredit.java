package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.CreditLine;
import io.sluicemq.api.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.Destination;

/**
 * Grants link credit to a producer (part 2, §2.6.7).
 *
 * <p>Credit is backed by capacity reserved in the target address ({@link CreditLine}). An anonymous relay link has no
 * fixed address, so only its window limits it. Invariant: the peer's credit never exceeds {@code credit}.
 */
@LoopOwned
final class ProducerCredit {

    /** The assumed message size until the first message arrives. */
    private static final int FIRST_ESTIMATE = 1024;

    private static final int ESTIMATE_WEIGHT = 8;

    private final ProducerLink link;
    private final LinkProducer producer;

    private CreditLine line;
    private int deliveryCount;
    private int credit;
    /** The highest delivery-count ever permitted. Transfers up to it remain valid after credit is revoked. */
    private int highestLimit;
    private int estimateBytes = FIRST_ESTIMATE;
    private boolean estimated;
    private boolean paced;
    /** The size of the messages awaiting address lookup. */
    private long lookedUpBytes;

    ProducerCredit(ProducerLink link, int initialDeliveryCount) {
        this.link = link;
        this.producer = new LinkProducer();
        this.deliveryCount = initialDeliveryCount;
        this.highestLimit = initialDeliveryCount;
    }

    private ConnectionSession connection() {
        return link.connection();
    }

    Producer producer() {
        return producer;
    }

    /** Starts reserving capacity for a link with a fixed destination. */
    void openLine(Destination to) {
        line = connection().client().openCredit(to.exchange(), to.routingKey(), producer, new LineSink());
    }

    int left() {
        return credit;
    }

    /** Returns whether the peer has no credit and a request for more is pending. */
    boolean isAsking() {
        return credit == 0 && line != null && line.isAsking();
    }

    boolean isZero() {
        return credit == 0;
    }

    boolean isLeft() {
        return deliveryCount - highestLimit < 0;
    }

    // ---- granting credit

    private int wanted() {
        if (!estimated && line != null && line.isLimited()) {
            // The message size is still unknown, so more credit could overrun the address limit.
            return 1;
        }
        int byBytes = connection().options().windowBytes() / Math.max(1, estimateBytes);
        return Math.max(1, Math.min(connection().options().windowMessages(), byBytes));
    }

    /** Tops up the credit once half of it is used, unless the producer is blocked or throttled. */
    void regulate() {
        if (!link.takesMore() || paced || connection().resourcesLow()) {
            return;
        }
        int wanted = wanted();
        if (credit > wanted / 2) {
            return;
        }
        if (line == null) {
            if (producer.parkedBytes() + lookedUpBytes < connection().options().windowBytes()) {
                grant(wanted - credit);
            }
        } else if (!line.isAsking()) {
            int granted = line.ask(wanted - credit, estimateBytes);
            if (granted > 0) {
                grant(granted);
            }
        }
    }

    private void grant(int messages) {
        credit += messages;
        if (deliveryCount + credit - highestLimit > 0) {
            highestLimit = deliveryCount + credit;
        }
        tell();
    }

    void tell() {
        link.session().sendFlow(link.handle(), deliveryCount, credit, false);
    }

    private final class LineSink implements CreditLine.Sink {
        @Override
        public void granted(int messages) {
            if (link.attached()) {
                grant(messages);
                regulate();
            }
        }

        @Override
        public void revoked(int messages) {
            if (link.attached()) {
                credit = Math.max(0, credit - messages);
                tell();
                regulate();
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
        protected void parkedChanged() {
            regulate();
        }

        @Override
        public void refused(BrokerError error) {
            // A pre-settled message has no outcome to report; the address statistics count the rejection.
            connection().log().debug("Rejected a pre-settled message on link '{}': {}", link.name(), error);
        }

        @Override
        protected void paced(boolean hold) {
            paced = hold;
            if (!hold) {
                regulate();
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
        forgo();
    }

    /** Releases the capacity reserved for a delivery that will not be published. */
    void forgo() {
        if (line != null) {
            line.forgo(1);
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

    void lookedUp(int differenceBytes) {
        lookedUpBytes += differenceBytes;
        connection().holdsMemory(differenceBytes);
    }

    void close() {
        if (line != null) {
            line.close();
            line = null;
        }
    }
}
