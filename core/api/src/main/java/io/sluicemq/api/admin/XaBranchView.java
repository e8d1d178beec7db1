package io.sluicemq.api.admin;

import io.sluicemq.api.session.XaId;
import java.util.List;

/**
 * An XA transaction branch.
 *
 * @param state active, idle, preparing, prepared, completing, rolled-back, heuristic-commit or heuristic-rollback
 * @param queues the queues in which a prepared branch sends or acknowledges messages
 */
public record XaBranchView(
        String virtualHost, XaId xid, String user, String state, long ageMillis, long sends, long acknowledgements,
        List<String> queues) {

    /** An administrative action on a branch. */
    public enum Action {
        COMMIT,
        ROLLBACK,
        FORGET
    }
}
