package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.CopyDescription;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.QueueUpdateRecord;
import io.sluicemq.broker.queue.checkpoint.IndexSection;
import io.sluicemq.broker.queue.checkpoint.RecoveredBlocks;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.store.JournalReplayVisitor;
import io.sluicemq.store.RecordSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.agrona.collections.Long2LongHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the messages of the index blocks that have no intact mirror: the intact records in a block's range of positions
 * that name its queue, that the queue does not hold otherwise, and that no intact record removes.
 */
final class IndexRebuilder implements JournalReplayVisitor, CommitRecord.Visitor {

    private static final long MISSING = -1;

    /** About the heap that one message takes during a search. */
    static final int HEAP_BYTES_PER_MESSAGE = 512;

    /** Passes the intact records of a journal to a visitor. */
    interface Scan {
        void run(JournalReplayVisitor visitor) throws IOException;
    }

    /** The rebuild state of one queue. */
    private static final class QueueSearch {
        final Map<Integer, RebuiltLevel> levels = new TreeMap<>();
        /** By current position. */
        final Map<Long, RebuiltLevel.Candidate> candidates = new HashMap<>();
        /** The same candidates, by the position at which their records were first written. */
        final Map<Long, RebuiltLevel.Candidate> byOrigin = new HashMap<>();
        /** The position of the commit of each transactional message, which gave the message its place in the queue. */
        final Long2LongHashMap commits = new Long2LongHashMap(MISSING);
        long highest;

        RebuiltLevel.@Nullable Candidate remove(long position) {
            RebuiltLevel.Candidate found = candidates.remove(position);
            if (found != null) {
                byOrigin.remove(found.origin, found);
            }
            return found;
        }

        void put(long position, RebuiltLevel.Candidate found) {
            candidates.put(position, found);
            byOrigin.put(found.origin, found);
        }
    }

    private final Map<Long, QueueSearch> byQueue = new TreeMap<>();
    private final Map<Long, Long> moves = new HashMap<>();
    private final long checkpoint;
    private final long maxMessages;
    private final LongPredicate held;
    private final Runnable onProgress;
    private CommitRecord.@Nullable Publish lastCopy;
    private long lastCopyFrom;
    private long current;

    /**
     * @param checkpoint the blocks reflect the removals below this position
     * @param maxMessages the search fails if it finds more for one queue
     * @param held selects positions that are known to be in no lost block
     * @param onProgress runs after each segment of a {@link RecordSource#scan}, and may throw to end the search
     */
    IndexRebuilder(long checkpoint, long maxMessages, LongPredicate held, Runnable onProgress) {
        this.checkpoint = checkpoint;
        this.maxMessages = maxMessages;
        this.held = held;
        this.onProgress = onProgress;
    }

    /** @param replayer has replayed the journal, and cannot be used for its messages afterwards */
    static List<RebuiltLevel> run(JournalReplayer replayer, long maxMessages, Scan scan) throws IOException {
        IndexRebuilder search = new IndexRebuilder(replayer.checkpointPosition(), maxMessages, _ -> false, () -> {});
        for (RecoveredQueue queue : replayer.queues()) {
            for (RecoveredBlocks.LostBlock lost : queue.messages().dropLostBlocks()) {
                search.add(queue.id(), lost, level -> RebuiltLevel.of(queue, level));
            }
        }
        if (!search.byQueue.isEmpty()) {
            scan.run(search);
            replayer.retainLive((_, _) -> {});
        }
        search.byQueue.forEach(
                (id, each) -> replayer.queue(id).messages().forEachPosition(Long.MAX_VALUE, each::remove));
        return search.distribute(_ -> true);
    }

    /** Adds a block to the search. The blocks of one level must be added in the order of the queue. */
    void add(long queueId, RecoveredBlocks.LostBlock lost, Function<Integer, RebuiltLevel> newLevel) {
        QueueSearch search = byQueue.computeIfAbsent(queueId, _ -> new QueueSearch());
        search.levels.computeIfAbsent(lost.level(), newLevel).add(lost);
        search.highest = Math.max(search.highest, lost.block().maxPosition());
    }

    /** Assigns the selected messages to their blocks. Call after the scan. */
    List<RebuiltLevel> distribute(Predicate<RebuiltLevel.Candidate> selected) {
        List<RebuiltLevel> all = new ArrayList<>();
        for (QueueSearch search : byQueue.values()) {
            for (RebuiltLevel.Candidate each : search.candidates.values()) {
                each.commit = search.commits.get(each.origin);
                each.committed |= each.commit != MISSING;
            }
            for (RebuiltLevel level : search.levels.values()) {
                level.distribute(search.candidates.values().stream()
                        .filter(found -> found.level == level && selected.test(found)).toList());
                all.add(level);
            }
        }
        return all;
    }

    @Override
    public boolean isDispensable(int type) {
        return type == JournalRecordType.INDEX_BLOCK || type == JournalRecordType.PAGED;
    }

    @Override
    public void corrupt(long from, long to) {
        byQueue.values().forEach(search -> search.levels.values().forEach(level -> level.onCorrupt(from, to)));
    }

    @Override
    public void progress(long doneBytes, long totalBytes) {
        onProgress.run();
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
                search.remove(position);
            }
        }
    }

    @Override
    public void moved(long from, long to, int type, ByteBuffer payload) {
        lastCopy = null;
        if (type != JournalRecordType.MESSAGE && type != JournalRecordType.BODY) {
            return;
        }
        CommitRecord.Publish publish = OrphanCollector.describe(to, payload);
        lastCopy = publish;
        lastCopyFrom = from;
        for (long id : publish.queueIds()) {
            if (!(byQueue.get(id) instanceof QueueSearch search)) {
                continue;
            }
            RebuiltLevel.Candidate found = search.remove(from);
            if (found == null && levelOf(search, from, to, publish) instanceof RebuiltLevel level) {
                found = new RebuiltLevel.Candidate(level, from, publish, type == JournalRecordType.MESSAGE);
            }
            if (found != null && !held.test(to)) {
                moveTo(search, found, from, publish);
            }
        }
    }

    private void moveTo(QueueSearch search, RebuiltLevel.Candidate found, long from, CommitRecord.Publish copy) {
        found.moveTo(copy);
        search.put(copy.position(), found);
        if (from != copy.position()) {
            moves.put(from, copy.position());
        }
        if (search.candidates.size() > maxMessages) {
            throw new UncheckedIOException(new IOException("the heap is too small to rebuild the index"));
        }
    }

    @Override
    public void described(long copy, long origin, ByteBuffer description) {
        if (!(lastCopy instanceof CommitRecord.Publish publish) || publish.position() != copy) {
            return; // the copy is corrupt, or not that of a message
        }
        JournalReplayer.decode(copy, () -> {
            CopyDescription stated = CopyDescription.decode(description);
            for (long id : publish.queueIds()) {
                if (byQueue.get(id) instanceof QueueSearch search) {
                    onDescribed(search, publish, origin, stated.committed());
                }
            }
            stated.offsets().forEach((queueId, offset) -> onOffset(queueId, copy, offset));
        });
    }

    /** The segment of an intermediate copy may have been deleted, so only the origin links a copy to an older one. */
    private void onDescribed(QueueSearch search, CommitRecord.Publish copy, long origin, boolean committed) {
        RebuiltLevel.Candidate found = search.remove(copy.position());
        if (search.byOrigin.get(origin) instanceof RebuiltLevel.Candidate older) {
            search.remove(older.position());
            moves.put(older.position(), copy.position());
            found = older;
        }
        if (found != null && !held.test(copy.position())) {
            found.origin = Math.min(found.origin, origin);
            found.originIsCertain = true;
            found.committed |= committed;
            moveTo(search, found, lastCopyFrom, copy);
        }
    }

    /** A message with a delivery time is more likely to be still scheduled, and any other to be ready. */
    private static @Nullable RebuiltLevel levelOf(QueueSearch search, long from, long to,
            CommitRecord.@Nullable Publish publish) {
        boolean scheduled = publish == null || publish.notBeforeMillis() != 0;
        return search.levels.values().stream()
                .filter(each -> each.covers(from) || each.covers(to))
                .filter(each -> publish == null || each.accepts(publish))
                .max(Comparator.comparing(each -> (each.level() == IndexSection.SCHEDULED) == scheduled))
                .orElse(null);
    }

    private long currentPosition(long position) {
        return moves.get(position) instanceof Long next ? currentPosition(next) : position;
    }

    @Override
    public void published(CommitRecord.Publish publish) {
        for (long id : publish.queueIds()) {
            if (byQueue.get(id) instanceof QueueSearch search && publish.position() <= search.highest) {
                search.commits.put(publish.position(), current);
                if (search.candidates
                        .get(currentPosition(publish.position())) instanceof RebuiltLevel.Candidate found) {
                    found.committed = true;
                }
            }
        }
    }

    @Override
    public void removed(long queueId, long position) {
        if (byQueue.get(queueId) instanceof QueueSearch search) {
            RebuiltLevel.Candidate found = search.remove(currentPosition(position));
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
