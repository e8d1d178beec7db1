package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import java.nio.ByteBuffer;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.jspecify.annotations.Nullable;

/** An unsettled delivery from the peer (part 2, §2.6.12), and the completion of its publish. */
final class IncomingDelivery extends Completion {

    /** Replaced when the delivery is resumed on a new link. */
    private ProducerLink link;
    private int id;
    private final ByteBuffer tag;
    /** Whether the broker settles only after the peer has (§2.8.3, second). */
    private final boolean second;
    private boolean outcomeSent;
    private @Nullable DeliveryState outcome;
    private boolean settled;
    /** The entry that represents this delivery across connections, or null. */
    private SuspendedLinkState.@Nullable Incoming suspended;

    IncomingDelivery(ProducerLink link, int id, ByteBuffer tag, boolean second) {
        super(link.connection().loop());
        this.link = link;
        this.id = id;
        this.tag = tag;
        this.second = second;
    }

    int id() {
        return id;
    }

    ByteBuffer tag() {
        return tag;
    }

    ProducerLink link() {
        return link;
    }

    boolean settlesSecond() {
        return second;
    }

    boolean isOutcomeSent() {
        return outcomeSent;
    }

    void markOutcomeSent() {
        outcomeSent = true;
    }

    /** Returns the outcome awaiting the peer's settlement, or null. */
    @Nullable
    DeliveryState outcome() {
        return outcome;
    }

    void outcome(@Nullable DeliveryState state) {
        outcome = state;
    }

    void resume(ProducerLink newLink, int newId) {
        link = newLink;
        id = newId;
        outcomeSent = false;
    }

    SuspendedLinkState.@Nullable Incoming suspended() {
        return suspended;
    }

    void setSuspended(SuspendedLinkState.Incoming arrived) {
        suspended = arrived;
    }

    /** If true, no further outcome is sent. */
    boolean isSettled() {
        return settled;
    }

    void markSettled() {
        settled = true;
    }

    void settledByPeer() {
        link.removeUnsettled(this);
    }

    @Override
    protected void complete(@Nullable BrokerError refusal) {
        link.onPublishComplete(this, refusal);
    }
}
