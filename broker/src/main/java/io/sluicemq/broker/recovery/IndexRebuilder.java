package io.sluicemq.broker.recovery;

import static java.util.Objects.requireNonNull;

import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.QueueUpdateRecord;
import io.sluicemq.broker.queue.checkpoint.IndexSection;
import io.sluicemq.broker.queue.checkpoint.RecoveredBlocks;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.queue.index.IndexEntry;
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
 * Finds the messages of lost index blocks again: the intact records in a block's range of positions that name its queue,
 * that the queue does not hold otherwise, and that no intact record removes. A message whose removal was in a deleted
 * segment is therefore delivered again.
 */
final class IndexRebuilder implements JournalReplayVisitor, CommitRecord.Visitor {

    /** A lost block, and what became of its messages. */
    static final class Rebuild {
        final RecoveredQueue queue;
        final RecoveredBlocks.LostBlock lost;
        final List<CommitRecord.Publish> restored = new ArrayList<>();
        /** The transactional messages for which the journal has no commit. */
        final List<CommitRecord.Publish> inDoubt = new ArrayList<>();
        /** The entries that a stream's intact records of offsets have in the range of the block, by position. */
        private final Map<Long, IndexEntry> offsets = new HashMap<>();

        private long removedLater;

        private Rebuild(RecoveredQueue queue, RecoveredBlocks.LostBlock lost) {
            this.queue = queue;
            this.lost = lost;
        }

        /** Returns whether the offsets of all restored messages are known. Compaction deletes the records that state them. */
        boolean keepsOffsets() {
            return restored.stream().allMatch(each -> offsets.containsKey(each.position()));
        }

        List<IndexEntry> entries() {
            return keepsOffsets()
                    ? restored.stream().map(each -> requireNonNull(offsets.get(each.position())))
                            .sorted(Comparator.comparingLong(IndexEntry::sequence)).toList()
                    : restored.stream().map(queue.messages()::rebuildEntry).toList();
        }

        long missing() {
            return Math.max(0, lost.block().totals().entries() - restored.size() - inDoubt.size() - removedLater);
        }
    }

    /** @param order the position before any move */
    private record Candidate(Rebuild rebuild, long order, CommitRecord.Publish publish, boolean committed) {}

    private record QueueSearch(List<Rebuild> rebuilds, Map<Long, Candidate> candidates) {}

    private final Map<Long, QueueSearch> byQueue = new TreeMap<>();
    private final Map<Long, Long> moves = new HashMap<>();
    private final long checkpoint;
    private long current;

    private IndexRebuilder(long checkpoint) {
        this.checkpoint = checkpoint;
    }

    /** @param replayer has replayed the journal, and cannot be used for its messages afterwards */
    static List<Rebuild> run(JournalSalvage salvage, JournalReplayer replayer) throws IOException {
        IndexRebuilder search = new IndexRebuilder(salvage.checkpointPosition());
        for (RecoveredQueue queue : replayer.queues()) {
            List<Rebuild> rebuilds =
                    queue.messages().dropLostBlocks().stream().map(each -> new Rebuild(queue, each)).toList();
            if (!rebuilds.isEmpty()) {
                search.byQueue.put(queue.id(), new QueueSearch(rebuilds, new HashMap<>()));
            }
        }
        if (!search.byQueue.isEmpty()) {
            salvage.forEachIntactRecord(search);
            replayer.retainLive((_, _) -> {});
        }
        for (QueueSearch each : search.byQueue.values()) {
            each.rebuilds.getFirst().queue.messages().forEachPosition(Long.MAX_VALUE, each.candidates::remove);
            each.candidates.values().stream().sorted(Comparator.comparingLong(Candidate::order))
                    .forEach(found -> (found.committed ? found.rebuild.restored : found.rebuild.inDoubt)
                            .add(found.publish));
        }
        return search.byQueue.values().stream().flatMap(each -> each.rebuilds.stream()).toList();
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
                case JournalRecordType.STREAM_OFFSETS ->
                    onOffsets(payload.getLong(), BlockContents.decode(payload, 0).entries());
                default -> moved(position, position, type, payload);
            }
        });
    }

    /** An offset tells which block had the message, and proves that it was committed. */
    private void onOffsets(long queueId, List<IndexEntry> entries) {
        if (!(byQueue.get(queueId) instanceof QueueSearch search)) {
            return;
        }
        for (Rebuild rebuild : search.rebuilds) {
            IndexBlock block = rebuild.lost.block();
            for (IndexEntry each : entries) {
                if (rebuild.lost.level() != IndexSection.SCHEDULED && block.firstSequence() <= each.sequence()
                        && each.sequence() <= block.lastSequence()) {
                    rebuild.offsets.put(each.position(), each);
                    search.candidates.computeIfPresent(each.position(),
                            (_, known) -> new Candidate(rebuild, known.order, known.publish, true));
                }
            }
        }
    }

    @Override
    public void moved(long from, long to, int type, ByteBuffer payload) {
        if (type != JournalRecordType.MESSAGE && type != JournalRecordType.BODY) {
            return;
        }
        CommitRecord.Publish publish = OrphanCollector.describe(to, payload);
        for (long id : publish.queueIds()) {
            if (!(byQueue.get(id) instanceof QueueSearch search)) {
                continue;
            }
            if (search.candidates.remove(from) instanceof Candidate known) {
                search.candidates.put(to, new Candidate(known.rebuild, known.order, publish, known.committed));
            } else if (blockOf(search, from, to, publish) instanceof Rebuild rebuild) {
                search.candidates.put(to, new Candidate(rebuild, from, publish, type == JournalRecordType.MESSAGE));
            }
            if (from != to && search.candidates.containsKey(to)) {
                moves.put(from, to);
            }
        }
    }

    /** Ranges may overlap. The one that starts last is the most likely. */
    private static @Nullable Rebuild blockOf(QueueSearch search, long from, long to,
            CommitRecord.@Nullable Publish publish) {
        return search.rebuilds.stream()
                .filter(each -> each.lost.block().overlaps(from, from) || each.lost.block().overlaps(to, to))
                .filter(each -> publish == null || each.queue.messages().mayBeInLevel(each.lost.level(), publish))
                .max(Comparator.comparing((Rebuild each) -> each.lost.level() == IndexSection.SCHEDULED)
                        .thenComparingLong(each -> each.lost.block().minPosition()))
                .orElse(null);
    }

    private long currentPosition(long position) {
        return moves.get(position) instanceof Long next ? currentPosition(next) : position;
    }

    @Override
    public void published(CommitRecord.Publish publish) {
        for (long id : publish.queueIds()) {
            if (byQueue.get(id) instanceof QueueSearch search) {
                search.candidates.computeIfPresent(currentPosition(publish.position()),
                        (_, known) -> new Candidate(known.rebuild, known.order, known.publish, true));
            }
        }
    }

    @Override
    public void removed(long queueId, long position) {
        if (byQueue.get(queueId) instanceof QueueSearch search) {
            search.candidates.remove(currentPosition(position));
            if (current >= checkpoint && blockOf(search, position, position, null) instanceof Rebuild rebuild) {
                rebuild.removedLater++;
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
