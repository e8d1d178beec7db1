package io.sluicemq.broker.checkpoint;

import io.sluicemq.broker.journal.CopyDescription;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MessageRecord;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.agrona.collections.Long2LongHashMap;
import org.agrona.collections.LongHashSet;
import org.jspecify.annotations.Nullable;

/** The copy descriptions of one loop's live records. The loop fills them in, and the journal's thread reads them. */
final class CopyDescriptions {

    private static final long MISSING = -1;

    /** Each takes 32 bytes. A repair derives further offsets from the order of the messages, and reports that. */
    private final int maxOffsets;

    private final Map<Long, Long2LongHashMap> offsetsByQueue = new HashMap<>(0);
    private final LongHashSet uncommitted = new LongHashSet();
    private int offsetCount;

    CopyDescriptions(int maxOffsets) {
        this.maxOffsets = maxOffsets;
    }

    void addOffset(long queueId, long position, long offset) {
        if (offsetCount < maxOffsets && offsetsByQueue.computeIfAbsent(queueId, _ -> new Long2LongHashMap(MISSING))
                .put(position, offset) == MISSING) {
            offsetCount++;
        }
    }

    void addUncommitted(long position) {
        uncommitted.add(position);
    }

    /** Returns null if the record itself says everything. */
    static @Nullable ByteBuffer describe(List<CopyDescriptions> loops, long position, int type, ByteBuffer message) {
        Map<Long, Long> offsets = new LinkedHashMap<>(0);
        boolean committed = true;
        for (CopyDescriptions loop : loops) {
            committed &= !loop.uncommitted.contains(position);
            for (int i = 0; loop.offsetCount > 0 && i < MessageRecord.queueCount(message); i++) {
                long id = MessageRecord.queueId(message, i);
                if (loop.offsetsByQueue.get(id) instanceof Long2LongHashMap known && known.containsKey(position)) {
                    offsets.put(id, known.get(position));
                }
            }
        }
        return type == JournalRecordType.BODY || !offsets.isEmpty()
                ? new CopyDescription(committed, offsets).encode()
                : null;
    }
}
