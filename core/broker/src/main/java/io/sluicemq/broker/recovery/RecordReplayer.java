package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.TransferSource;
import java.nio.ByteBuffer;

/**
 * Replays the records of one extension of virtual hosts, and holds their result for all hosts. Recovery, imports and
 * the offline tools use the same replayers, and refuse a record that none of them accepts.
 */
public interface RecordReplayer {

    /** Returns the {@link JournalRecordType} of the extension's records in the journal. */
    int recordType();

    /** Returns the {@link CheckpointChunkType} of the same records in a checkpoint. */
    byte chunkType();

    /** @param core receives the record's effects on queues, and the IDs that it uses */
    void replay(ByteBuffer record, JournalReplayer core) throws MalformedRecordException;

    /** A message record carries this sequence number, whose ID may belong to another extension. */
    default void onSequence(TransferSource sequence) {}
}
