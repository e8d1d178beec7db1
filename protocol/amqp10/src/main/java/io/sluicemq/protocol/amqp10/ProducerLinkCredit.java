package io.sluicemq.protocol.amqp10;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.producer.ClientProducer;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.producer.ProducerWindow;

/**
 * Grants link credit to a producer (part 2, §2.6.7).
 *
 * <p>Credit is backed by capacity reserved in the target address ({@link ProducerCredits}). An anonymous relay link has no
 * fixed address, so only its window limits it. Invariant: the peer's credit never exceeds {@link #remaining}.
 */
@LoopOwned
final class ProducerLinkCredit extends ProducerWindow {

    private final ProducerLink link;
    private final LinkProducer producer;

    private int deliveryCount;
    /** The highest delivery-count ever permitted. Transfers up to it remain valid after credit is revoked. */
    private int highestLimit;

    /** The highest credit that the peer has held. */
    private int peakCredit;
    /** The size of the messages awaiting address lookup. */
    private long resolvingBytes;

    ProducerLinkCredit(ProducerLink link, int initialDeliveryCount) {
        super(link.connection(), link.connection().options().windowBytes(),
                link.connection().options().windowMessages());
        this.link = link;
        this.producer = new LinkProducer();
        this.deliveryCount = initialDeliveryCount;
        this.highestLimit = initialDeliveryCount;
    }

    private Amqp10Connection connection() {
        return link.connection();
    }

    @Override
    public ClientProducer producer() {
        return producer;
    }

    /** Starts reserving capacity for a link with a fixed destination. */
    void open(PublishDestination to) {
        open(to.exchange(), requireNonNull(to.routingKey()));
    }

    boolean permitsDelivery() {
        return deliveryCount - highestLimit < (link.toleratesCreditOverrun() ? peakCredit : 0);
    }

    // ---- granting credit

    @Override
    protected boolean canGrant() {
        return link.canGrantCredit();
    }

    @Override
    protected int creditToGrant(int target) {
        return link.creditToGrant(target);
    }

    @Override
    protected int creditStillNeeded(int granted) {
        return link.attached() ? link.creditStillNeeded(granted) : 0;
    }

    @Override
    protected long waitingBytes() {
        return super.waitingBytes() + resolvingBytes;
    }

    @Override
    protected boolean hasUncommittedAcknowledgements() {
        return connection().transactions().hasAcknowledgements(link.session());
    }

    @Override
    protected void onCreditChanged(int deltaMessages) {
        peakCredit = Math.max(peakCredit, remaining());
        if (deltaMessages >= 0 && deliveryCount + remaining() - highestLimit > 0) {
            highestLimit = deliveryCount + remaining();
        }
        if (link.attached()) {
            sendFlow();
        }
    }

    void sendFlow() {
        link.sendFlow(deliveryCount, remaining());
    }

    private final class LinkProducer extends ClientProducer {

        LinkProducer() {
            super(connection().loop(), connection().inbound().report(), FlowSupport.CREDIT);
        }

        @Override
        public String description() {
            return "link '" + link.name() + "' of session " + link.session().channel();
        }

        @Override
        protected void afterParkedChanged() {
            replenish();
        }

        @Override
        public void onRejected(BrokerError error) {
            link.onPresettledRejected(error);
        }

        @Override
        public boolean isOpen() {
            return true; // a detached link grants no credit
        }

        @Override
        public long creditBytes() {
            return connection().options().windowBytes();
        }

        @Override
        protected void onFlowChanged(boolean active) {
            if (active) {
                replenish();
            }
        }
    }

    // ---- consuming credit

    @Override
    public void spend() {
        deliveryCount++;
        super.spend();
    }

    /** §2.6.14 does not say whether an aborted delivery consumes credit, so one extra delivery is tolerated. */
    void spendOnAborted() {
        spend();
        highestLimit++;
        releaseUnused();
    }

    void addResolvingBytes(int deltaBytes) {
        resolvingBytes += deltaBytes;
        connection().addMemoryBytes(deltaBytes);
        connection().onLookupChanged(Integer.signum(deltaBytes));
    }
}
