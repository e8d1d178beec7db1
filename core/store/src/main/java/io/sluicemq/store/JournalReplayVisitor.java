package io.sluicemq.store;

import java.nio.ByteBuffer;

/**
 * Receives the latest checkpoint and then all later records, in order, on the thread that opens the journal. Buffers
 * are little-endian and valid only during the call.
 */
public interface JournalReplayVisitor {

    /** Called first, with access to the records that a checkpoint may refer to. */
    default void begin(RecordSource records) {}

    /** Receives the next chunk, as {@link Checkpoint#append appended}, of the checkpoint at {@code position}. */
    void checkpoint(long position, ByteBuffer chunk);

    void record(long position, int type, ByteBuffer payload);

    /**
     * Compaction copied a record, so references to {@code from} must now use {@code to}. Ignore the call if
     * {@code from} is unknown: the record was removed, or the checkpoint already has the new position.
     */
    void moved(long from, long to, int type, ByteBuffer payload);

    /**
     * Follows {@link #moved} for the copy of a copy, and for one that the {@link CompactionListener} has described.
     *
     * @param origin the position at which the record was first written
     * @param description empty if the listener supplied none
     */
    default void described(long copy, long origin, ByteBuffer description) {}

    /** Returns whether the visitor does not need the records of a type, so that a corrupt one may be skipped. */
    default boolean isDispensable(int type) {
        return false;
    }

    /** Receives a range {@code [from, to)} that a {@linkplain RecordSource#scan scan} has skipped. */
    default void corrupt(long from, long to) {}

    /**
     * Called after the last record, before any file is modified. Recovery fails if a record that this method retains is
     * not in the journal.
     */
    default void retainLive(LiveRecords live) {}

    /** Collects the records that are live after the replay. */
    interface LiveRecords {
        /** Retains one record as {@link Journal#retain} does. */
        void retain(long position, int payloadBytes);

        /** Retains records with positions in {@code [lowest, highest]}, or returns false if it needs each position. */
        default boolean retainAll(long lowest, long highest, long payloadBytes, long records) {
            return false;
        }

        /** See {@link Journal#keepForCheckpoints}. The record need not exist. */
        default void keepForCheckpoints(long position) {}
    }

    /** Reports recovery progress about every 16 MiB. */
    default void progress(long doneBytes, long totalBytes) {}
}
