package io.sluicemq.protocol.amqp10.peer;

import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.jspecify.annotations.Nullable;

/** The local end of an AMQP 1.0 link to another broker, or of the AMQP 0-9-1 channel in its place. */
public interface PeerAttachment {

    /** Closes or refuses the link; {@code error} may be null. The handler's {@code onEnded} follows immediately. */
    void close(@Nullable ErrorCondition error);

    long remainingCredit();

    /** The events common to both directions. */
    sealed interface Handler permits PeerSender.Handler, PeerReceiver.Handler {

        /** Called once, last, even if the peer never responded to the attach. {@code error} may be null. */
        void onEnded(@Nullable ErrorCondition error);
    }
}
