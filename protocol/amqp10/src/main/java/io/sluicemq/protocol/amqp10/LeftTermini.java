package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.LinkEnd;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;

/**
 * The termini of links that were detached without being closed. Each expires with its session according to its expiry
 * policy (part 3, §3.5.6), or when the link reattaches to a different terminus.
 *
 * <p>Entries count towards the connection's link memory limit, which bounds their number.
 */
@LoopOwned
final class LeftTermini {

    /** Estimated memory per entry. */
    private static final int BYTES = 512;

    /** Expires a terminus if the cause requires it, then runs {@code done}. */
    interface Ending {
        void end(LinkEnd how, Runnable done);
    }

    private record Key(String name, boolean fromPeer) {}

    /** @param session null once the session has ended */
    private record Left(AmqpSession session, TerminusExpiryPolicy expiry, Ending ending) {}

    private final ConnectionSession connection;
    private final Map<Key, Left> left = new HashMap<>();

    LeftTermini(ConnectionSession connection) {
        this.connection = connection;
    }

    private static Key key(Link link) {
        return new Key(link.name(), link.fromPeer());
    }

    void leave(Link link, TerminusExpiryPolicy expiry, Ending ending) {
        connection.holdsLink(BYTES);
        Left before = left.put(key(link), new Left(link.session(), expiry, ending));
        if (before != null) {
            over(before);
        }
    }

    /** Expires the previous terminus of a reattached link, unless the link is using it again. */
    void takenUp(Link link) {
        Left before = left.remove(key(link));
        if (before != null) {
            over(before);
        }
    }

    private void over(Left each) {
        connection.linkGone(BYTES);
        each.ending.end(LinkEnd.FAILED, () -> {});
    }

    /** Handles the end of a session. {@code callbacks} supplies one completion callback per affected terminus. */
    void end(AmqpSession session, Supplier<Runnable> expected) {
        List<Left> ended = new ArrayList<>();
        left.entrySet().removeIf(each -> {
            if (each.getValue().session != session) {
                return false;
            }
            ended.add(each.getValue());
            if (LinkEnd.SESSION_ENDED.ends(each.getValue().expiry)) {
                connection.linkGone(BYTES);
                return true;
            }
            each.setValue(new Left(null, each.getValue().expiry, each.getValue().ending));
            return false;
        });
        for (Left each : ended) {
            each.ending.end(LinkEnd.SESSION_ENDED, expected.get());
        }
    }
}
