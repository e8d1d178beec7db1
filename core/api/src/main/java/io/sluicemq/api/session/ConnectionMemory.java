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

    /** The estimated size of a channel or session. */
    long CHANNEL_BYTES = 1024;

    /** Charges the bytes and returns null, or returns {@link BrokerError.Overloaded}. */
    @Nullable
    BrokerError reserve(long bytes);

    /** Releases bytes (negative), or charges bytes that cannot be refused. Does nothing once the session is closed. */
    void adjust(long deltaBytes);

    /**
     * Charges a new slot of a cache until the session closes. Returns false long before the user reaches its limit, and
     * the cache must then work without that slot.
     */
    boolean tryGrowCache(int bytes);
}
