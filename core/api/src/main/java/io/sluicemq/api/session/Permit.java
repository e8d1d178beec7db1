package io.sluicemq.api.session;

import io.sluicemq.api.producer.ClientProducer;
import io.sluicemq.api.producer.Wait;
import io.sluicemq.base.LoopOwned;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A connection's input limit. The broker computes it, and the protocol translates it into read pauses and frames. Each
 * producer receives its own part as {@link ClientProducer#stopReason}. A session has one permit, whose values change.
 */
@LoopOwned
public interface Permit {

    /**
     * Returns the most bytes that the next read may take; 0 while reading must pause. A change from one positive value
     * to another is not announced, because it concerns all connections of an event loop.
     */
    int readBytes();

    /**
     * Returns the most bytes that incomplete messages may keep in memory. A pause would not release them, so an excess is a
     * protocol error. The value never changes.
     */
    long ceilingBytes();

    /** Returns the most credit, in messages, for a producer whose message size is still unknown. */
    int initialCredit();

    /** Returns the text with which the client is told that its whole connection is blocked, or null if it is not. */
    @Nullable
    String blockedNotice();

    /** Describes the resource alarm that applies to one of the connection's destinations; null if there is none. */
    @Nullable
    String alarm();

    /** Returns why reading pauses, and then why a producer is throttled. */
    List<Wait> waits();
}
