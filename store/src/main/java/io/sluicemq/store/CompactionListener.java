package io.sluicemq.store;

/** Compaction callbacks. They run on the housekeeping thread and must not block; any thread may respond later. */
public interface CompactionListener {

    /** Must call {@link CompactionRecordBatch#keep} for each live record, then {@link CompactionRecordBatch#complete} once. */
    void selectLive(CompactionRecordBatch candidates);

    /**
     * Reports durable copies. For each record still in use, the listener must update its references, {@link Journal#retain}
     * the new position and {@link Journal#release} the old one, then call {@link RecordRelocations#applied} once.
     */
    void onMoved(RecordRelocations moves);
}
