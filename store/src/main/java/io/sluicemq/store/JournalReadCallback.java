package io.sluicemq.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Receives the result of one {@link JournalClient#read} in a single event on the requesting loop. */
public interface JournalReadCallback {

    /** Called in request order. The payload is little-endian and valid only during the call. */
    void onRecord(long position, int type, ByteBuffer payload);

    /**
     * Called after the last record.
     *
     * @param records how many were delivered: at least one unless the first failed, and fewer than requested after a
     *     failure or at the batch size limit
     * @param failure why the next record could not be read, or null
     */
    void onComplete(int records, @Nullable IOException failure);
}
