package io.sluicemq.store;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads single records on the calling thread, which must not be an event loop. */
public interface RecordSource {

    /**
     * Returns the little-endian payload of a record that compaction has not moved.
     *
     * @throws CorruptJournalException if no intact record of this size is at the position
     */
    ByteBuffer read(long position, int payloadBytes) throws IOException;
}
