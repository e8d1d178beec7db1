package io.sluicemq.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Receives the result of one {@link JournalClient#read} in a single event on the requesting loop. */
public interface JournalReadCallback {

    /**
     * Returns the total payload size if the caller knows it and keeps the payloads, otherwise 0. They are then read into one
     * heap array, and slices of them stay valid.
     */
    default int retainedBytes() {
        return 0;
    }

    /** Returns the part that is removed from each payload before {@link #onRecord}, or null. */
    default @Nullable OmittedRange omittedRange() {
        return null;
    }

    /** Returns whether the records were {@linkplain JournalClient#appendMirrored mirrored}, so that a search may pay. */
    default boolean isMirrored() {
        return false;
    }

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
