package io.sluicemq.broker.feature.move;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.placement.VirtualHostSize;
import io.sluicemq.broker.checkpoint.CheckpointChunks;
import io.sluicemq.broker.eventloop.BatchedLoopQuery;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueGauges;
import io.sluicemq.broker.queue.checkpoint.IndexSection;
import io.sluicemq.broker.queue.checkpoint.QueueSections;
import io.sluicemq.broker.queue.checkpoint.QueueSnapshot;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.queue.index.IndexBlockStore;
import io.sluicemq.broker.recovery.CheckpointChunkType;
import io.sluicemq.store.ChunkSequence;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One virtual host's part of a checkpoint. The loops add to it in turn, a bounded amount per iteration, so one thread
 * uses it at a time.
 */
final class HostSnapshot {
    /** The granularity of {@link #usedRanges}. */
    static final int RANGE_BYTES = 1 << 20;
    private static final int QUEUES_PER_ITERATION = 64;

    /** Empty unless the contents are kept, as are the next three fields. */
    private final ArrayDeque<ByteBuffer> chunks = new ArrayDeque<>();
    private final ExportCursor cursor = new ExportCursor();
    /** The positions that the chunks mention. */
    private final PositionCounts listed = new PositionCounts();
    /** The start of each range of the journal that has a message or an index block. */
    private final TreeSet<Long> usedRanges = new TreeSet<>();
    /** By their ID. The snapshot does not retain them. */
    private final Map<Long, ChunkSequence> largeBodies = new HashMap<>();

    private final VirtualHost host;
    private final boolean keepsContents;
    private final CRC32C checksum = new CRC32C();
    private final ByteBuffer section = CheckpointChunks.chunk(CheckpointChunks.CHUNK_BYTES);
    /** Translating a chunk shows which positions the import will look up. */
    private final Renumbering dryRun = new Renumbering(new PositionRecorder(), () -> 0);
    private long unstoredEntries;
    private long messages;
    private long bytes;
    private long nonPersistent;

    private HostSnapshot(VirtualHost host, boolean keepsContents) {
        this.host = host;
        this.keepsContents = keepsContents;
    }

    ArrayDeque<ByteBuffer> chunks() {
        return chunks;
    }

    ExportCursor cursor() {
        return cursor;
    }

    PositionCounts listed() {
        return listed;
    }

    TreeSet<Long> usedRanges() {
        return usedRanges;
    }

    Map<Long, ChunkSequence> largeBodies() {
        return largeBodies;
    }

    /** @param keepsContents false to obtain only the size and a checksum */
    public static CompletableFuture<HostSnapshot> take(VirtualHost host,
            boolean keepsContents) {
        HostSnapshot snapshot = new HostSnapshot(host, keepsContents);
        CompletableFuture<?> step = BatchedLoopQuery.query(host.home().loop(), snapshot::addTopology);
        for (LoopStorage storage : host.storage()) {
            step = step.thenCompose(_ -> snapshot.new QueueCollector(storage).start());
        }
        return step.thenApply(_ -> snapshot);
    }

    public VirtualHostSize size() {
        return new VirtualHostSize(messages, bytes, nonPersistent);
    }

    /** Returns the number of index entries that are in the chunks instead of in blocks. */
    long unstoredEntries() {
        return unstoredEntries;
    }

    boolean hasSameContents(HostSnapshot other) {
        return checksum.getValue() == other.checksum.getValue() && size().equals(other.size());
    }

    /** Other virtual hosts change the highest queue ID and evict duplicate IDs, so the checksum omits both. */
    private HostSnapshot addTopology() {
        CheckpointChunks.topology(host).stream()
                .filter(chunk -> chunk.get(0) != CheckpointChunkType.HIGHEST_QUEUE)
                .forEach(this::add);
        if (keepsContents) {
            CheckpointChunks.duplicateIds(host.home().storage().duplicateIds().durableIds(host.name()), chunks::add);
        }
        return this;
    }

    private void add(ByteBuffer chunk) {
        if (!QueueSnapshot.isClock(chunk)) {
            checksum.update(chunk.duplicate());
        }
        if (keepsContents) {
            chunks.add(CheckpointChunks.chunk(chunk.remaining()).put(chunk.duplicate()).flip());
        }
    }

    private void addQueueChunk(ByteBuffer chunk) {
        add(chunk);
        try {
            if (keepsContents) {
                dryRun.translate(chunk.slice().order(chunk.order()), _ -> {});
            }
        } catch (MalformedRecordException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
    }

    private void markUsed(long position) {
        if (keepsContents) {
            usedRanges.add(position - position % RANGE_BYTES);
        }
    }

    private final class PositionRecorder implements QueueSections.PositionMap {
        @Override
        public long find(long position) {
            if (position >= 0) {
                listed.add(position, 0);
            }
            return position;
        }

        @Override
        public long floor(long position) {
            return find(position);
        }

        @Override
        public IndexBlock copyOf(IndexBlock block) {
            cursor.add(List.of(block));
            return block;
        }
    }

    private final class QueueCollector {
        private final LoopStorage storage;
        private final CompletableFuture<Void> done = new CompletableFuture<>();
        private final ArrayDeque<Queue> remaining = new ArrayDeque<>();
        private @Nullable QueueSnapshot current;
        /** The messages of the current queue that no section has listed. */
        private long unlisted;
        private @Nullable IndexBlockStore blocks;
        /** The blocks whose messages have yet to be counted and searched for large bodies. */
        private final ArrayDeque<IndexBlock> unread = new ArrayDeque<>();

        QueueCollector(LoopStorage storage) {
            this.storage = storage;
        }

        CompletableFuture<Void> start() {
            storage.loop().execute(() -> {
                remaining.addAll(host.queuesOn(storage.loop()));
                run();
            });
            return done;
        }

        private void run() {
            try {
                long limit = messages + CheckpointChunks.CHUNK_BYTES;
                for (int i = 0; i < QUEUES_PER_ITERATION && !done.isDone() && messages < limit && unread.isEmpty();
                        i++) {
                    step();
                }
            } catch (MalformedRecordException | RuntimeException e) {
                done.completeExceptionally(e);
            }
            if (!done.isDone() && unread.poll() instanceof IndexBlock block) {
                requireNonNull(blocks).read(block, contents -> {
                    markUsed(block.position());
                    addContents(contents, this::countRecord);
                    run();
                }, done::completeExceptionally);
            } else if (!done.isDone()) {
                storage.loop().execute(this::run);
            }
        }

        private void addContents(BlockContents contents, RecoveredMessages.RecordRetainer out) {
            contents.blocks().reversed().forEach(unread::addFirst);
            unlisted -= contents.entries().size();
            contents.entries().forEach(each -> out.retain(each.position(), each.portion()));
        }

        private void step() throws MalformedRecordException {
            if (current != null) {
                current = current.encodeNext(section.clear()) ? current : null;
                addQueueChunk(section.flip());
                if (IndexSection.isAt(section)) {
                    addContents(IndexSection.decode(section).contents(), this::addRecord);
                    return;
                }
                QueueSections.forEachRecord(section, (position, portion) -> {
                    unlisted--;
                    addRecord(position, portion);
                });
                return;
            }
            nonPersistent += Math.max(0, unlisted);
            if (remaining.poll() instanceof Queue queue) {
                blocks = queue.journal().indexBlocks();
                QueueGauges gauges = queue.gauges();
                unlisted = (long) gauges.ready() + gauges.unsettled() + gauges.delayed() + gauges.pendingDeadLetters();
                current = CheckpointChunks.beginQueue(queue, HostSnapshot.this::addQueueChunk);
                if (current != null && queue.hasPrepared()) {
                    queue.prepared()
                            .snapshot(held -> held.sends().forEach(send -> addRecord(send.position(), send.portion())));
                }
            } else {
                done.complete(null);
            }
        }

        private void addRecord(long position, int portion) {
            countRecord(position, portion);
            unstoredEntries++;
            if (keepsContents) {
                cursor.records().add(position, 0);
            }
        }

        private void countRecord(long position, int portion) {
            messages++;
            bytes += portion;
            if (storage.journal().chunks().referencedBy(position) instanceof ChunkSequence body
                    && largeBodies.put(body.id(), body) == null) {
                bytes += body.length();
            }
            markUsed(position);
        }
    }
}
