package io.sluicemq.broker.checkpoint;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.StoredIndex;
import io.sluicemq.broker.recovery.CheckpointChunkType;
import io.sluicemq.store.ChunkIndex;
import io.sluicemq.store.CompactionListener;
import io.sluicemq.store.CompactionRecordBatch;
import io.sluicemq.store.RecordRelocations;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.agrona.collections.Long2LongHashMap;
import org.agrona.collections.LongHashSet;

/**
 * Tells journal compaction which records are live and points queues at the copies. Called on a journal thread; the work
 * runs on the queues' loops, and the state is owned by the first loop.
 *
 * <p>An in-flight commit may refer to a message's old position, so each checkpoint includes the moves of the last two
 * checkpoint intervals.
 */
@LoopOwned
public final class CompactionHandler implements CompactionListener {

    private static final long MISSING = -1;
    private static final int MOVE_BYTES = 2 * Long.BYTES;

    private final LoopContext[] contexts;
    private final Loop home;
    private Long2LongHashMap recent = new Long2LongHashMap(MISSING);
    private Long2LongHashMap previous = new Long2LongHashMap(MISSING);
    /** The queues named by the records being compacted. */
    private Set<Long> queueIds = Set.of();
    /** The live chunks among those records, by position. */
    private final Map<Long, ChunkIndex.Chunk> chunks = new HashMap<>();
    private int pendingLoops;

    public CompactionHandler(LoopContext[] contexts) {
        this.contexts = contexts;
        this.home = contexts[0].loop();
    }

    @Override
    public void selectLive(CompactionRecordBatch candidates) {
        home.execute(() -> findLive(candidates));
    }

    private void findLive(CompactionRecordBatch candidates) {
        // Candidate positions by queue id.
        Map<Long, LongHashSet> byQueue = new HashMap<>();
        Long2LongHashMap indexes = new Long2LongHashMap(MISSING);
        long lowest = Long.MAX_VALUE;
        long highest = Long.MIN_VALUE;
        chunks.clear();
        for (int i = 0; i < candidates.size(); i++) {
            CompactionRecordBatch.Candidate candidate = candidates.get(i);
            if (candidate.type() == JournalRecordType.CHUNK
                    && chunkIndex().findLive(candidate.position(),
                            candidate.payload()) instanceof ChunkIndex.Chunk live) {
                chunks.put(candidate.position(), live);
                candidates.keep(i);
            }
            if (candidate.type() != JournalRecordType.MESSAGE
                    && candidate.type() != JournalRecordType.BODY
                    && candidate.type() != JournalRecordType.PAGED
                    && candidate.type() != JournalRecordType.INDEX_BLOCK) {
                continue;
            }
            indexes.put(candidate.position(), i);
            lowest = Math.min(lowest, candidate.position());
            highest = Math.max(highest, candidate.position());
            ByteBuffer payload = candidate.payload();
            if (candidate.type() == JournalRecordType.INDEX_BLOCK) {
                byQueue.computeIfAbsent(BlockContents.queueId(payload), id -> new LongHashSet())
                        .add(candidate.position());
                continue;
            }
            for (int q = 0; q < MessageRecord.queueCount(payload); q++) {
                byQueue.computeIfAbsent(MessageRecord.queueId(payload, q), id -> new LongHashSet())
                        .add(candidate.position());
            }
        }
        queueIds = new HashSet<>(byQueue.keySet());
        pendingLoops = contexts.length;
        long from = lowest;
        long to = highest;
        LongConsumer keep = position -> candidates.keep((int) indexes.get(position));
        // A record moves for all of its queues or for none, so it stays if one of them cannot read its index.
        List<Long> unmovable = new ArrayList<>();
        Runnable complete = () -> {
            for (Long id : unmovable) {
                requireNonNull(byQueue.get(id)).forEachLong(position -> candidates.skip((int) indexes.get(position)));
                queueIds.remove(id); // otherwise the moves of the other queues would wait for its index
            }
            candidates.complete();
        };
        for (LoopContext context : contexts) {
            home.send(context.loop(), () -> {
                ArrayDeque<Consumer<Runnable>> searches = new ArrayDeque<>();
                byQueue.forEach((id, positions) -> {
                    Queue queue = context.queues().find(id);
                    if (queue == null) {
                        return;
                    }
                    queue.persistence().findPositions(from, to, positions::contains, keep);
                    for (StoredIndex stored : queue.persistence().storedIndexes()) {
                        searches.add(next -> stored.findPositions(from, to, positions::contains, keep, succeeded -> {
                            if (!succeeded) {
                                context.loop().send(home, () -> unmovable.add(id));
                            }
                            // Entries may have been loaded before the search began.
                            queue.persistence().findPositions(from, to, positions::contains, keep);
                            next.run();
                        }));
                    }
                });
                runInTurn(context.loop(), searches, complete);
            });
        }
    }

    /** Runs a loop's asynchronous steps one after the other, so that it reads one index block at a time. */
    private void runInTurn(Loop loop, ArrayDeque<Consumer<Runnable>> steps, Runnable afterAllLoops) {
        if (steps.isEmpty()) {
            loop.send(home, () -> onLoopDone(afterAllLoops));
        } else {
            steps.remove().accept(() -> loop.execute(() -> runInTurn(loop, steps, afterAllLoops)));
        }
    }

    private ChunkIndex chunkIndex() {
        return contexts[0].storage().journal().chunks();
    }

    private void onLoopDone(Runnable all) {
        if (--pendingLoops == 0) {
            all.run();
        }
    }

    @Override
    public void onMoved(RecordRelocations moves) {
        home.execute(() -> afterBarrier(() -> apply(moves)));
    }

    /**
     * Runs {@code task} once the work in flight between loops has arrived. A commit adds records that may be old enough
     * to be compacted, so one of its queues can report a record before the others have received it.
     */
    private void afterBarrier(Runnable task) {
        pendingLoops = contexts.length * contexts.length;
        for (LoopContext from : contexts) {
            home.send(from.loop(), () -> from.tasks().afterSlicedTasks(() -> {
                for (LoopContext to : contexts) {
                    from.loop().send(to.loop(),
                            () -> to.tasks().afterSlicedTasks(() -> to.loop().send(home, () -> onLoopDone(task))));
                }
            }));
        }
    }

    private void apply(RecordRelocations moves) {
        Long2LongHashMap newPositions = new Long2LongHashMap(MISSING);
        long lowest = Long.MAX_VALUE;
        long highest = Long.MIN_VALUE;
        for (int i = 0; i < moves.size(); i++) {
            if (chunks.remove(moves.from(i)) instanceof ChunkIndex.Chunk chunk) {
                chunkIndex().move(chunk, moves.to(i));
                continue;
            }
            newPositions.put(moves.from(i), moves.to(i));
            recent.put(moves.from(i), moves.to(i));
            lowest = Math.min(lowest, moves.from(i));
            highest = Math.max(highest, moves.from(i));
        }
        Set<Long> ids = queueIds;
        pendingLoops = contexts.length;
        long from = lowest;
        long to = highest;
        for (LoopContext context : contexts) {
            home.send(context.loop(), () -> {
                ArrayDeque<Consumer<Runnable>> stored = new ArrayDeque<>();
                for (Long id : ids) {
                    Queue queue = context.queues().find(id);
                    if (queue != null) {
                        queue.persistence().move(from, to, newPositions::get, context.storage().journal()::moved);
                        queue.persistence().storedIndexes().forEach(each -> stored.add(each::completeMove));
                    }
                }
                runInTurn(context.loop(), stored, moves::markApplied);
            });
        }
    }

    /** Encodes the moves that recovery may need. Call on the first loop. */
    void encode(Loop here, Consumer<ByteBuffer> chunks) {
        here.assertCurrent();
        for (Long2LongHashMap moves : new Long2LongHashMap[] {previous, recent}) {
            if (!moves.isEmpty()) {
                ByteBuffer chunk = ByteBuffer.allocate(1 + moves.size() * MOVE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
                chunk.put(CheckpointChunkType.MOVES);
                moves.forEachLong((from, to) -> chunk.putLong(from).putLong(to));
                chunks.accept(chunk.flip());
            }
        }
    }

    /** Discards moves older than the previous checkpoint. Call on the first loop. */
    void checkpointed() {
        previous = recent;
        recent = new Long2LongHashMap(MISSING);
    }
}
