package io.sluicemq.api.session;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/**
 * A connection's part of {@code limits.connection-memory}. The broker charges the connection, its channels and its
 * consumers; a protocol charges any other state that its client can grow. Closing the session releases everything.
 */
@LoopOwned
public interface ConnectionMemory {

    /** Charges the bytes and returns null, or returns {@link BrokerError.Overloaded}. */
    @Nullable
    BrokerError reserve(long bytes);

    /** Releases bytes (negative), or charges bytes that cannot be refused. Does nothing once the session is closed. */
    void adjust(long deltaBytes);
}
