package io.sluicemq.protocol.amqp10.terminus;

import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.jspecify.annotations.Nullable;

/** Why a link ended. Together with the expiry policy, this decides whether its terminus expires (part 3, §3.5.6). */
public enum LinkEndCause {
    /** The client sent a closing detach. The terminus is destroyed. */
    CLOSED,
    /** The link failed or was stolen. The terminus is destroyed, but named subscriptions survive. */
    FAILED,
    /** The client sent a non-closing detach. */
    DETACHED,
    /** The session ended. Also applies to links detached earlier. */
    SESSION_ENDED;

    /** Returns whether this cause expires a terminus with the given policy and no timeout. */
    public boolean expires(@Nullable TerminusExpiryPolicy policy) {
        return switch (this) {
            case CLOSED, FAILED -> true;
            case DETACHED -> policy == TerminusExpiryPolicy.LINK_DETACH;
            case SESSION_ENDED -> policy == TerminusExpiryPolicy.LINK_DETACH
                    || policy == TerminusExpiryPolicy.SESSION_END;
        };
    }
}
