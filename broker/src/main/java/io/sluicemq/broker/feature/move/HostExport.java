package io.sluicemq.broker.feature.move;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.placement.VirtualHostSize;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.broker.checkpoint.CheckpointChunks;
import io.sluicemq.broker.eventloop.BatchedLoopQuery;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.store.ChunkSequence;
import io.sluicemq.store.Journal;
import io.sluicemq.store.JournalReadCallback;
import io.sluicemq.store.SegmentPin;
import io.sluicemq.store.disk.RecordVersion;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.zip.CRC32C;
import org.agrona.collections.LongHashSet;
import org.jspecify.annotations.Nullable;

/**
 * Writes a frozen virtual host as {@link ExportFrame}s. It holds the host's checkpoint chunks, an
 * {@link ExportCursor}, one piece and one read batch. Owned by the host's home loop, but callable from any thread.
 */
final class HostExport implements VirtualHostStore.Export {
    /** The heap of a position that a checkpoint chunk lists. */
    private static final int POSITION_BYTES = 16;

    private final VirtualHost host;
    private final LoopStorage storage;
    private final LoopMemoryTracker memory;
    /** Compaction may move the records during the export, so their segments must outlive them. */
    private final SegmentPin pin;
    private final CompletableFuture<VirtualHostSize> size = new CompletableFuture<>();
    private final CRC32C checksum = new CRC32C();
    private final ArrayDeque<ExportFrame> messages = new ArrayDeque<>();
    private final ArrayDeque<ByteBuffer> output = new ArrayDeque<>();
    private final LongHashSet sentBodies = new LongHashSet();
    private final ByteBuffer piece = ByteBuffer.allocate(VirtualHostStore.MAX_PIECE_BYTES);

    private CompletableFuture<byte[]> request = new CompletableFuture<>();
    private @Nullable HostSnapshot snapshot;
    private PositionCounts.Group group = new PositionCounts.Group(new long[0], new int[0]);
    /** The number of messages of that group that have been sent. */
    private int sent;
    private int lastUses;
    private long chunkBytes;
    /** The next chunk of the first message's body. */
    private int nextChunk;
    private long chargedBytes;
    private boolean ended;
    private boolean closed;

    HostExport(VirtualHost host, Journal journal) {
        this.host = host;
        this.storage = host.home().storage();
        this.memory = host.home().memory();
        this.pin = journal.pin((_, _) -> true);
        // If the freeze has ended, the snapshot reports that.
        var _ = host.freeze().whenIdle().thenCompose(_ -> host.stopExtensions())
                .whenComplete((_, _) -> takeSnapshot());
    }

    /**
     * Work that began before the freeze, such as a commit or a dead letter, may be in only some queues of a snapshot.
     * It is in all of them after a barrier, so two equal snapshots with a barrier between them are consistent.
     */
    private void takeSnapshot() {
        var _ = host.freeze().whenIdle()
                .thenCompose(_ -> HostSnapshot.take(host, false))
                .thenApply(this::requireMemory)
                .thenCompose(first -> barrier()
                        .thenCompose(_ -> host.freeze().whenIdle())
                        .thenCompose(_ -> HostSnapshot.take(host, true))
                        .thenCompose(second -> BatchedLoopQuery.query(storage.loop(), () -> {
                            onSnapshot(first, second);
                            return second;
                        })))
                .exceptionally(failure -> {
                    size.completeExceptionally(failure);
                    return null;
                });
    }

    private HostSnapshot requireMemory(HostSnapshot measured) {
        checkLimit(measured.unstoredEntries() * POSITION_BYTES);
        return measured;
    }

    private void checkLimit(long bytes) {
        if (bytes > memory.budget().budgetBytes()) {
            throw new IllegalStateException(
                    "the export needs " + bytes + " bytes, which is more than limits.message-memory");
        }
    }

    private void updateCharge(HostSnapshot contents) {
        long bytes = chunkBytes + contents.listed().heapBytes() + contents.cursor().heapBytes();
        memory.adjustLater(bytes - chargedBytes);
        chargedBytes = bytes;
    }

    private CompletableFuture<?> barrier() {
        return BatchedLoopQuery.concat(host.contexts(), context -> BatchedLoopQuery.<List<Object>>start(context.loop(),
                done -> context.storage().journalBackpressure().afterWaitingWrites(
                        () -> context.tasks().afterSlicedTasks(() -> context.storage().whenDurable(
                                () -> context.tasks().afterAllLoops(() -> done.complete(List.of())))))));
    }

    private void onSnapshot(HostSnapshot first, HostSnapshot second) {
        requireOpen();
        List<ChunkSequence> bodies = second.largeBodies().values().stream().filter(ChunkSequence::retain).toList();
        if (!first.hasSameContents(second) || bodies.size() < second.largeBodies().size()) {
            bodies.forEach(ChunkSequence::release);
            takeSnapshot();
            return;
        }
        snapshot = second;
        TreeSet<Long> ranges = second.usedRanges();
        pin.narrow((start, end) -> ranges.lower(end) instanceof Long range && range + HostSnapshot.RANGE_BYTES > start);
        chunkBytes = second.chunks().stream().mapToLong(ByteBuffer::capacity).sum();
        updateCharge(second);
        UUID secret = host.secret();
        emit(ExportFrame.HEADER, RecordVersion.CURRENT.number(), CheckpointChunks.chunk(4 * Long.BYTES + Integer.BYTES)
                .putLong(secret.getMostSignificantBits()).putLong(secret.getLeastSignificantBits())
                .putLong(host.highestQueueId()).putLong(second.unstoredEntries()).putInt(second.listed().size())
                .flip());
        size.complete(second.size());
    }

    private void requireOpen() {
        if (closed || HostPlacement.of(host).copy().state() != VirtualHostCopy.State.FROZEN) {
            throw new IllegalStateException("the export of vhost '" + host.name() + "' has ended");
        }
    }

    @Override
    public CompletableFuture<VirtualHostSize> size() {
        return size;
    }

    @Override
    public CompletableFuture<byte[]> next() {
        return BatchedLoopQuery.start(storage.loop(), result -> {
            request = result;
            piece.clear();
            fill();
        });
    }

    private void fill() {
        try {
            requireOpen();
            updateCharge(requireNonNull(snapshot));
            checkLimit(snapshot.cursor().heapBytes());
            while (piece.hasRemaining() && !(ended && output.isEmpty())) {
                if (output.peek() instanceof ByteBuffer first) {
                    ExportFrame.transfer(first, piece);
                    if (!first.hasRemaining()) {
                        output.remove();
                    }
                } else if (!advance(requireNonNull(snapshot))) {
                    return;
                }
            }
            request.complete(Arrays.copyOf(piece.array(), piece.position()));
        } catch (RuntimeException e) {
            request.completeExceptionally(e);
        }
    }

    /** Takes the next step; returns false if it has started a read, which calls {@link #fill} again. */
    private boolean advance(HostSnapshot contents) {
        if (messages.peek() instanceof ExportFrame message) {
            if (unsentBodyOf(message) instanceof ChunkSequence body) {
                readChunk(body);
                return false;
            }
            emitMessage(messages.remove(), group.counts()[sent++]);
        } else if (sent < group.positions().length) {
            readMessages();
            return false;
        } else if (contents.listed().size() > 0) {
            long[] positions = contents.listed().removeFirst().positions();
            ByteBuffer payload = CheckpointChunks.chunk(Long.BYTES * positions.length);
            payload.asLongBuffer().put(positions);
            emit(ExportFrame.LISTED, 0, payload);
        } else if (contents.cursor().pollComplete() instanceof IndexBlock block) {
            readBlock(block, (queueId, found) -> emit(ExportFrame.BLOCK, block.position(),
                    found.toRecord(queueId, block.firstSequence())));
            return false;
        } else if (contents.cursor().pollUnopened() instanceof IndexBlock block) {
            readBlock(block, (_, found) -> contents.cursor().open(block, found));
            return false;
        } else if (contents.cursor().records().size() > 0) {
            group = contents.cursor().records().removeFirst();
            sent = 0;
        } else if (contents.chunks().poll() instanceof ByteBuffer chunk) {
            emit(ExportFrame.STATE, 0, chunk);
        } else {
            emit(ExportFrame.END, checksum.getValue(), ByteBuffer.allocate(0));
            ended = true;
        }
        return true;
    }

    private @Nullable ChunkSequence unsentBodyOf(ExportFrame message) {
        ByteBuffer record = message.payload();
        if (!MessageRecord.isChunked(record) || sentBodies.contains(MessageRecord.sequenceId(record))) {
            return null;
        }
        ChunkSequence body = storage.journal().chunks().find(MessageRecord.sequenceId(record));
        if (body == null || body.corruption() != null) {
            throw new IllegalStateException("cannot read the body of the message at position " + message.key());
        }
        return body;
    }

    private void readChunk(ChunkSequence body) {
        long position = body.position(nextChunk);
        read(new long[] {position}, false, (records, failure) -> {
            if (failure == null && body.skipPrefix(nextChunk, records.getFirst())) {
                emit(ExportFrame.BODY, body.id(), records.getFirst());
                if (++nextChunk == body.count()) {
                    nextChunk = 0;
                    sentBodies.add(body.id());
                }
                return true;
            }
            return body.position(nextChunk) != position; // compaction has moved the chunk
        });
    }

    private void emitMessage(ExportFrame message, int uses) {
        if (uses != lastUses) {
            lastUses = uses;
            emit(ExportFrame.USES, uses, ByteBuffer.allocate(0));
        }
        emit(ExportFrame.MESSAGE, message.key(), message.payload());
    }

    /** @param handler receives the ID of the queue, and the contents without the transient messages */
    private void readBlock(IndexBlock block, BiConsumer<Long, BlockContents> handler) {
        read(new long[] {block.position()}, true, (records, failure) -> {
            if (failure != null) {
                return false;
            }
            try {
                handler.accept(BlockContents.queueId(records.getFirst()),
                        BlockContents.ofRecord(block, records.getFirst()));
                return true;
            } catch (MalformedRecordException e) {
                request.completeExceptionally(new IllegalStateException(e.getMessage(), e));
                return false;
            }
        });
    }

    private void readMessages() {
        long[] unread = Arrays.copyOfRange(group.positions(), sent, group.positions().length);
        read(unread, false, (records, failure) -> {
            for (int i = 0; i < records.size(); i++) {
                messages.add(new ExportFrame(ExportFrame.MESSAGE, unread[i], records.get(i)));
            }
            return failure == null;
        });
    }

    /** @param handler receives the first of the records, and returns whether the export can continue */
    private void read(long[] positions, boolean mirrored,
            BiPredicate<List<ByteBuffer>, @Nullable IOException> handler) {
        List<ByteBuffer> records = new ArrayList<>();
        storage.reads().read(host.name(), this, positions, positions.length, 0, new JournalReadCallback() {
            @Override
            public boolean isMirrored() {
                return mirrored;
            }

            @Override
            public void onRecord(long position, int type, ByteBuffer payload) {
                records.add(CheckpointChunks.chunk(payload.remaining()).put(payload).flip());
            }

            @Override
            public void onComplete(int count, @Nullable IOException failure) {
                if (handler.test(records, failure)) {
                    storage.loop().execute(HostExport.this::fill);
                } else {
                    request.completeExceptionally(new IllegalStateException(
                            "cannot read a message: " + (failure == null ? "invalid chunk" : failure.getMessage())));
                }
            }
        });
    }

    private void emit(byte kind, long key, ByteBuffer payload) {
        ExportFrame frame = new ExportFrame(kind, key, payload);
        frame.addTo(checksum);
        output.add(frame.prefix());
        output.add(payload);
    }

    @Override
    public void close() {
        storage.loop().execute(() -> {
            closed = true;
            if (snapshot != null) {
                snapshot.largeBodies().values().forEach(ChunkSequence::release);
            }
            snapshot = null;
            pin.close();
            memory.adjustLater(-chargedBytes);
            chargedBytes = 0;
        });
    }
}
