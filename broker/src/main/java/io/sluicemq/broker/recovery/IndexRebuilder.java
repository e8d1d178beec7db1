package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.CopyDescription;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.QueueUpdateRecord;
import io.sluicemq.broker.queue.checkpoint.IndexSection;
import io.sluicemq.broker.queue.checkpoint.RecoveredBlocks;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.store.JournalReplayVisitor;
import io.sluicemq.store.JournalSalvage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the messages of the index blocks that have no intact mirror: the intact records in a block's range of positions
 * that name its queue, that the queue does not hold otherwise, and that no intact record removes.
 */
final class IndexRebuilder implements JournalReplayVisitor, CommitRecord.Visitor {

    /** @param candidates by current position */
    private record QueueSearch(Map<Integer, RebuiltLevel> levels, Map<Long, RebuiltLevel.Candidate> candidates) {}

    private final Map<Long, QueueSearch> byQueue = new TreeMap<>();
    private final Map<Long, Long> moves = new HashMap<>();
    private final List<Long> queuesOfLastCopy = new ArrayList<>();
    private final long checkpoint;
    private long current;

    private IndexRebuilder(long checkpoint) {
        this.checkpoint = checkpoint;
    }

    /** @param replayer has replayed the journal, and cannot be used for its messages afterwards */
    static List<RebuiltLevel> run(JournalSalvage salvage, JournalReplayer replayer) throws IOException {
        IndexRebuilder search = new IndexRebuilder(salvage.checkpointPosition());
        for (RecoveredQueue queue : replayer.queues()) {
            for (RecoveredBlocks.LostBlock lost : queue.messages().dropLostBlocks()) {
                search.byQueue.computeIfAbsent(queue.id(),
                        _ -> new QueueSearch(new TreeMap<>(), new HashMap<>())).levels
                        .computeIfAbsent(lost.level(), level -> new RebuiltLevel(queue, level)).add(lost);
            }
        }
        if (!search.byQueue.isEmpty()) {
            salvage.forEachIntactRecord(search);
            replayer.retainLive((_, _) -> {});
        }
        List<RebuiltLevel> all = new ArrayList<>();
        for (QueueSearch each : search.byQueue.values()) {
            each.levels.values().iterator().next().queue().messages()
                    .forEachPosition(Long.MAX_VALUE, each.candidates::remove);
            for (RebuiltLevel level : each.levels.values()) {
                level.distribute(each.candidates.values().stream().filter(found -> found.level == level).toList());
                all.add(level);
            }
        }
        return all;
    }

    @Override
    public void checkpoint(long position, ByteBuffer chunk) {
        throw new IllegalStateException("a search of all records has no checkpoint");
    }

    @Override
    public void record(long position, int type, ByteBuffer payload) {
        current = position;
        JournalReplayer.decode(position, () -> {
            switch (type) {
                case JournalRecordType.COMMIT -> CommitRecord.read(payload, this);
                case JournalRecordType.QUEUE_UPDATE -> QueueUpdateRecord.read(payload, this);
                case JournalRecordType.STREAM_OFFSETS -> {
                    long queueId = payload.getLong();
                    BlockContents.decode(payload, 0).entries()
                            .forEach(each -> onOffset(queueId, currentPosition(each.position()), each.sequence()));
                }
                default -> moved(position, position, type, payload);
            }
        });
    }

    /** An offset tells which block had the message, and proves that it was committed. */
    private void onOffset(long queueId, long position, long offset) {
        if (byQueue.get(queueId) instanceof QueueSearch search
                && search.candidates.get(position) instanceof RebuiltLevel.Candidate found) {
            if (search.levels.get(0) instanceof RebuiltLevel level && level.hasOffset(offset)) {
                found.level = level;
                found.offset = offset;
                found.committed = true;
            } else {
                search.candidates.remove(position);
            }
        }
    }

    @Override
    public void moved(long from, long to, int type, ByteBuffer payload) {
        queuesOfLastCopy.clear();
        if (type != JournalRecordType.MESSAGE && type != JournalRecordType.BODY) {
            return;
        }
        CommitRecord.Publish publish = OrphanCollector.describe(to, payload);
        for (long id : publish.queueIds()) {
            if (!(byQueue.get(id) instanceof QueueSearch search)) {
                continue;
            }
            RebuiltLevel.Candidate found = search.candidates.remove(from);
            if (found == null && levelOf(search, from, to, publish) instanceof RebuiltLevel level) {
                found = new RebuiltLevel.Candidate(level, from, publish, type == JournalRecordType.MESSAGE);
            }
            if (found != null) {
                found.moveTo(publish);
                search.candidates.put(to, found);
                queuesOfLastCopy.add(id);
                if (from != to) {
                    moves.put(from, to);
                }
            }
        }
    }

    @Override
    public void described(long copy, long origin, ByteBuffer description) {
        JournalReplayer.decode(copy, () -> {
            CopyDescription stated = CopyDescription.decode(description);
            for (long id : queuesOfLastCopy) {
                if (byQueue.get(id) instanceof QueueSearch search
                        && search.candidates.get(copy) instanceof RebuiltLevel.Candidate found) {
                    found.origin = Math.min(found.origin, origin);
                    found.originIsCertain = true;
                    found.committed |= stated.committed();
                }
            }
            stated.offsets().forEach((queueId, offset) -> onOffset(queueId, copy, offset));
        });
    }

    /** A message with a delivery time is more likely to be still scheduled. */
    private static @Nullable RebuiltLevel levelOf(QueueSearch search, long from, long to,
            CommitRecord.@Nullable Publish publish) {
        return search.levels.values().stream()
                .filter(each -> each.covers(from) || each.covers(to))
                .filter(each -> publish == null || each.queue().messages().mayBeInLevel(each.level(), publish))
                .max(Comparator.comparing(each -> each.level() == IndexSection.SCHEDULED))
                .orElse(null);
    }

    private long currentPosition(long position) {
        return moves.get(position) instanceof Long next ? currentPosition(next) : position;
    }

    @Override
    public void published(CommitRecord.Publish publish) {
        for (long id : publish.queueIds()) {
            if (byQueue.get(id) instanceof QueueSearch search && search.candidates
                    .get(currentPosition(publish.position())) instanceof RebuiltLevel.Candidate found) {
                found.committed = true;
            }
        }
    }

    @Override
    public void removed(long queueId, long position) {
        if (byQueue.get(queueId) instanceof QueueSearch search) {
            RebuiltLevel.Candidate found = search.candidates.remove(currentPosition(position));
            RebuiltLevel level = found != null ? found.level : levelOf(search, position, position, null);
            if (current >= checkpoint && level != null) {
                level.onRemovedAfterCheckpoint();
            }
        }
    }

    @Override
    public void delivered(long queueId, long position) {
        // The checkpoint has the delivery state.
    }

    @Override
    public void failed(long queueId, long position, int count) {
        // The checkpoint has the delivery state.
    }
}
