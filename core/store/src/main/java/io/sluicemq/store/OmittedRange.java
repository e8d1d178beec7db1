package io.sluicemq.store;

import java.nio.ByteBuffer;

/** A part of each payload that a read does not need. Called on a reader thread. */
public interface OmittedRange {

    /** Returns the offset of the range in the payload, which is at most 1,024. */
    int offset();

    /**
     * Returns the length of the range in bytes, or 0 if the whole payload is needed.
     *
     * @param prefix at least the first {@link #offset} bytes of the payload, which may not have been verified
     */
    int length(ByteBuffer prefix);
}
