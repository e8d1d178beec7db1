package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.LinkEndCause;
import io.sluicemq.protocol.amqp10.terminus.LinkKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.jspecify.annotations.Nullable;

/**
 * The termini of links that were detached without being closed. Each expires with its session according to its expiry
 * policy (part 3, §3.5.6), or when the link reattaches to a different terminus.
 *
 * <p>Entries count towards the connection's link memory limit, which bounds their number.
 */
@LoopOwned
final class DetachedTermini {

    /** Expires a terminus if the cause requires it, then runs {@code done}. */
    interface EndAction {
        void end(LinkEndCause cause, Runnable done);
    }

    /** @param session null once the session has ended */
    private record Detached(@Nullable Amqp10Session session, TerminusExpiryPolicy expiry, EndAction action,
            int bytes) {}

    private final Amqp10Connection connection;
    private final Map<LinkKey, Detached> detached = new HashMap<>();

    DetachedTermini(Amqp10Connection connection) {
        this.connection = connection;
    }

    void add(Amqp10Link link, TerminusExpiryPolicy expiry, EndAction action) {
        connection.addLinkBytes(link.memoryBytes()); // the action retains the link
        expire(detached.put(link.key(), new Detached(link.session(), expiry, action, link.memoryBytes())));
    }

    /** Expires the previous terminus of a reattached link, unless the link is using it again. */
    void onReattached(Amqp10Link link) {
        expire(detached.remove(link.key()));
    }

    private void expire(@Nullable Detached previous) {
        if (previous != null) {
            connection.releaseLinkBytes(previous.bytes);
            previous.action.end(LinkEndCause.FAILED, () -> {});
        }
    }

    /** Handles the end of a session. {@code callbacks} supplies one completion callback per affected terminus. */
    void end(Amqp10Session session, Supplier<Runnable> callbacks) {
        List<Detached> ended = new ArrayList<>();
        detached.entrySet().removeIf(each -> {
            if (each.getValue().session != session) {
                return false;
            }
            ended.add(each.getValue());
            if (LinkEndCause.SESSION_ENDED.expires(each.getValue().expiry)) {
                connection.releaseLinkBytes(each.getValue().bytes);
                return true;
            }
            each.setValue(new Detached(null, each.getValue().expiry, each.getValue().action, each.getValue().bytes));
            return false;
        });
        for (Detached each : ended) {
            each.action.end(LinkEndCause.SESSION_ENDED, callbacks.get());
        }
    }
}
