package io.sluicemq.store;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads records on the calling thread, which must not be an event loop. */
public interface RecordSource {

    /**
     * Returns the little-endian payload of a record that compaction has not moved.
     *
     * @throws CorruptJournalException if no intact record of this size is at the position
     */
    ByteBuffer read(long position, int payloadBytes) throws IOException;

    /** Returns false if the segment of a position is missing, truncated or deleted. */
    boolean contains(long position);

    /**
     * Replays the intact records of the segments that overlap {@code [from, to)}, as far as they begin below {@code to},
     * and without a checkpoint. All records below {@code to} must be durable. Segments may be deleted meanwhile.
     */
    void scan(long from, long to, JournalReplayVisitor visitor) throws IOException;
}
