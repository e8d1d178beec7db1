package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.journal.XaRecord;
import io.sluicemq.store.JournalReplayVisitor;
import io.sluicemq.store.JournalSalvage;
import io.sluicemq.store.RecordSource;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** Observes a replay with gaps, and collects the intact messages that recovery would ignore because of them. */
final class OrphanCollector implements JournalReplayVisitor {

    /** The queues that messages refer to, except those whose deletion was seen. */
    private final Set<Long> queueIds = new TreeSet<>();
    /** Compaction copies that neither a checkpoint nor the original record publishes, by original position. */
    private final Map<Long, CommitRecord.Publish> copies = new TreeMap<>();
    /** Transactional messages whose commit, if there was one, is lost; by position. */
    private final Map<Long, CommitRecord.Publish> inDoubt = new TreeMap<>();

    private final Set<Long> deletedQueues = new HashSet<>();
    /** The positions that each XA branch sends. They are in doubt until a record states what became of it. */
    private final Map<Long, List<Long>> xaSends = new HashMap<>();

    private final JournalSalvage salvage;
    private final JournalReplayer replayer;
    private boolean hasCheckpoint;

    OrphanCollector(JournalSalvage salvage, JournalReplayer replayer) {
        this.salvage = salvage;
        this.replayer = replayer;
    }

    Set<Long> queueIds() {
        return queueIds;
    }

    Map<Long, CommitRecord.Publish> copies() {
        return copies;
    }

    Map<Long, CommitRecord.Publish> inDoubt() {
        return inDoubt;
    }

    @Override
    public void begin(RecordSource records) {
        replayer.begin(records);
    }

    @Override
    public void checkpoint(long position, ByteBuffer chunk) {
        hasCheckpoint = true;
        if (chunk.get(chunk.position()) == CheckpointChunkType.XA) {
            JournalReplayer.decode(position, () -> {
                if (XaRecord.decode(chunk.slice().position(1)) instanceof XaRecord.Held held) {
                    held.sends().forEach(send -> inDoubt.remove(send.position()));
                }
            });
        }
        replayer.checkpoint(position, chunk);
    }

    @Override
    public void record(long position, int type, ByteBuffer payload) {
        replayer.record(position, type, payload.duplicate().order(payload.order()));
        trackTransactions(position, type, payload);
        if (type == JournalRecordType.MESSAGE || type == JournalRecordType.BODY) {
            trackQueues(describe(position, payload));
        } else if (type == JournalRecordType.TOPOLOGY) {
            JournalReplayer.decode(position, () -> {
                if (TopologyRecord.decode(payload) instanceof TopologyRecord.QueueDeleted(long id)) {
                    deletedQueues.add(id);
                    queueIds.remove(id);
                }
            });
        }
    }

    /** Also takes the records before the checkpoint, because a transaction may span it. */
    void trackTransactions(long position, int type, ByteBuffer payload) {
        if (type == JournalRecordType.BODY && salvage.hasGapAfter(position)) {
            inDoubt.put(position, describe(position, payload));
        } else if (type == JournalRecordType.COMMIT) {
            JournalReplayer.decode(position, () -> CommitRecord.readPublishes(
                    payload, publish -> inDoubt.remove(publish.position())));
        } else if (type == JournalRecordType.XA) {
            JournalReplayer.decode(position, () -> trackXa(XaRecord.decode(payload)));
        }
    }

    private void trackXa(XaRecord record) {
        List<Long> positions = xaSends.computeIfAbsent(record.branch(), _ -> new ArrayList<>());
        if (record instanceof XaRecord.Held held) {
            held.sends().forEach(send -> positions.add(send.position()));
        } else {
            positions.forEach(inDoubt::remove);
            xaSends.remove(record.branch());
        }
    }

    private void trackQueues(CommitRecord.Publish publish) {
        LongStream.of(publish.queueIds()).filter(id -> !deletedQueues.contains(id)).forEach(queueIds::add);
    }

    @Override
    public void moved(long from, long to, int type, ByteBuffer payload) {
        if (!hasCheckpoint && !salvage.isIntact(from)) {
            if (type == JournalRecordType.MESSAGE) {
                copies.put(from, describe(from, payload));
                trackQueues(copies.get(from));
            } else if (type == JournalRecordType.BODY) {
                inDoubt.put(from, describe(from, payload));
            }
        }
        replayer.moved(from, to, type, payload);
    }

    static CommitRecord.Publish describe(long position, ByteBuffer payload) {
        long[] ids = new long[MessageRecord.queueCount(payload)];
        Arrays.setAll(ids, i -> MessageRecord.queueId(payload, i));
        return new CommitRecord.Publish(position, payload.remaining(), MessageRecord.priority(payload),
                MessageRecord.bodyBytes(payload), MessageRecord.publishedMillis(payload),
                MessageRecord.ttlMillis(payload), MessageRecord.notBeforeMillis(payload), ids, null);
    }

    /** An upper bound of the queue ids in the journal. */
    long highestQueueId() {
        return Stream.concat(queueIds.stream(), deletedQueues.stream()).reduce(replayer.highestQueueId(), Math::max);
    }
}
