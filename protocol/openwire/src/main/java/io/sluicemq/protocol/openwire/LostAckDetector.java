package io.sluicemq.protocol.openwire;

import io.sluicemq.api.session.XaId;
import io.sluicemq.base.LoopOwned;
import java.util.HashSet;
import java.util.Set;

/**
 * Finds the XA branches of a resource adapter whose acknowledgement was lost in a failover (decision 0330). The client
 * discards an acknowledgement while it is disconnected, and then replays and ends the branch without it.
 */
@LoopOwned
final class LostAckDetector {

    private static final int MAX_BRANCHES = 256;

    /** The branches that may have been replayed, and have neither a send nor an acknowledgement. */
    private final Set<XaId> empty = new HashSet<>(0);

    private boolean restoredConnectionConsumer;

    /** A replay has no acknowledgements, so the first one shows that it is over. */
    private boolean acknowledged;

    /** The client restores its consumers before its branches. */
    void onConnectionConsumerRestored() {
        restoredConnectionConsumer = true;
    }

    /** Returns false if the branch cannot be tracked, and must be rolled back. */
    boolean onBegin(XaId xid) {
        if (restoredConnectionConsumer && !acknowledged) {
            if (empty.size() == MAX_BRANCHES) {
                return false;
            }
            empty.add(xid);
        }
        return true;
    }

    void onSend(XaId xid) {
        empty.remove(xid);
    }

    void onAcknowledgement(XaId xid) {
        acknowledged = true;
        empty.remove(xid);
    }

    /** Returns false if the branch must be rolled back. */
    boolean onEnd(XaId xid) {
        return !empty.remove(xid);
    }
}
