package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.store.RecordSource;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.agrona.collections.Long2LongHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the header sizes of a transaction's messages, which count against address limits but are not in its commit
 * record. The replay has not visited a message that precedes the checkpoint, so its record is read. Not thread-safe.
 */
final class UncommittedHeaderSizes {

    private static final long MISSING = -1;

    /** Keeps a large transaction from delaying the recovery. */
    private static final long MAX_READ_BYTES = 64 << 20;
    private static final int MIN_BYTES_PER_READ = 4096;

    private final Long2LongHashMap byPosition = new Long2LongHashMap(MISSING);
    private long remainingBytes = MAX_READ_BYTES;

    /** @param payload a {@linkplain MessageRecord#check validated} record that no commit has referenced yet */
    void add(long position, ByteBuffer payload) throws MalformedRecordException {
        byPosition.put(position, MessageRecord.headerBytes(payload));
    }

    /** Returns the size in bytes, or 0 if it is unknown. The queue then counts the header when it reads the message. */
    int take(CommitRecord.Publish publish, @Nullable RecordSource source) {
        long visited = byPosition.remove(publish.position());
        if (visited != MISSING) {
            return (int) visited;
        }
        if (publish.payloadBytes() > remainingBytes || source == null || !source.contains(publish.position())) {
            return 0;
        }
        remainingBytes -= Math.max(MIN_BYTES_PER_READ, publish.payloadBytes());
        try {
            ByteBuffer payload = source.read(publish.position(), publish.payloadBytes());
            MessageRecord.check(payload);
            return MessageRecord.headerBytes(payload);
        } catch (IOException e) {
            // The queue reports a corrupt message when it needs it. Each further failure would search for a mirror.
            remainingBytes = 0;
            return 0;
        }
    }
}
