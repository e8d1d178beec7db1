package io.sluicemq.store;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;

/**
 * Rebuilds the {@link ChunkIndex} during a replay. Only the sequences that a live record refers to survive, so recovery
 * discards partial uploads. Used by the thread that opens the journal.
 */
public final class RecoveredChunks {

    private static final class Body {
        final ChunkSequence.Entries entries = new ChunkSequence.Entries();
        /** The length that a record states, or 0 if only the checkpoint knows the body. */
        int expectedLength;
        boolean live;

        boolean isIntact(LongPredicate intact) {
            return entries.count > 0 && entries.offset(entries.count) >= expectedLength
                    && IntStream.range(0, entries.count).mapToLong(i -> entries.positions[i])
                            .allMatch(position -> position != ChunkSequence.MISSING && intact.test(position));
        }
    }

    private final Map<Long, Body> bodies = new HashMap<>();
    /** Sequence IDs by the position of a record that refers to them. */
    private final Map<Long, Long> references = new HashMap<>();
    /** How often each of those records is retained. */
    private final Map<Long, Long> holders = new HashMap<>();

    private Body body(long id) {
        return bodies.computeIfAbsent(id, _ -> new Body());
    }

    /** Reads a piece of a {@link ChunkIndex.Snapshot}. */
    public void restore(ByteBuffer in) {
        while (in.hasRemaining()) {
            if (in.get() == ChunkIndex.REFERENCE) {
                references.put(in.getLong(), in.getLong());
                continue;
            }
            Body body = body(in.getLong());
            int index = in.getInt();
            for (int end = index + in.getInt(); index < end; index++) {
                body.entries.put(index, in.getLong(), in.getInt());
            }
        }
    }

    /** Reports a chunk record, or its copy at a new position. */
    public void onChunk(long position, ByteBuffer payload) {
        int at = payload.position();
        int end = payload.getInt(at + ChunkSequence.OFFSET_AT) + payload.remaining() - ChunkSequence.PREFIX_BYTES;
        body(payload.getLong(at)).entries.put(payload.getInt(at + ChunkSequence.INDEX_AT), position, end);
    }

    /** Reports a record, or its copy at a new position, that refers to a sequence of this length. */
    public void onReference(long position, long id, int length) {
        references.put(position, id);
        body(id).expectedLength = length;
    }

    /** Returns whether a record refers to no sequence, or to a complete one whose chunks all pass the test. */
    public boolean isIntact(long position, LongPredicate intact) {
        Long id = references.get(position);
        return id == null || body(id).isIntact(intact);
    }

    /** Returns a collector that retains each record in {@code live} together with the chunks that it refers to. */
    public JournalReplayVisitor.LiveRecords retainingChunks(JournalReplayVisitor.LiveRecords live) {
        if (references.isEmpty()) {
            return live;
        }
        long[] referenced = references.keySet().stream().mapToLong(Long::longValue).sorted().toArray();
        return new JournalReplayVisitor.LiveRecords() {
            @Override
            public void retain(long position, int payloadBytes) {
                live.retain(position, payloadBytes);
                retainChunks(position, live);
            }

            @Override
            public boolean retainAll(long lowest, long highest, long payloadBytes, long records) {
                int next = -Arrays.binarySearch(referenced, lowest) - 1;
                return next >= 0 && (next == referenced.length || referenced[next] > highest)
                        && live.retainAll(lowest, highest, payloadBytes, records);
            }

            @Override
            public void keepForCheckpoints(long position) {
                live.keepForCheckpoints(position);
            }
        };
    }

    private void retainChunks(long position, JournalReplayVisitor.LiveRecords live) {
        Long id = references.get(position);
        if (id == null) {
            return;
        }
        holders.merge(position, 1L, Long::sum);
        Body body = body(id);
        if (!body.live && body.isIntact(_ -> true)) {
            body.live = true;
            for (int i = 0; i < body.entries.count; i++) {
                live.retain(body.entries.positions[i], body.entries.payloadBytes(i));
            }
        }
    }

    /** Moves the live sequences to the index of the opened journal. An incomplete one becomes corrupt and empty. */
    public void moveTo(Journal journal) {
        ChunkIndex index = journal.chunks();
        holders.forEach((position, count) -> {
            long id = references.getOrDefault(position, ChunkSequence.MISSING);
            ChunkSequence known = index.find(id);
            ChunkSequence sequence = known != null
                    ? known
                    : index.create(id, body(id).live ? body(id).entries : new ChunkSequence.Entries());
            if (!body(id).live) {
                sequence.markCorrupt(journal.corruptionAt(position, "chunks of the message body are missing"));
            }
            index.addReference(position, sequence, count);
            if (known == null) {
                sequence.release();
            }
        });
        bodies.clear();
        references.clear();
        holders.clear();
    }
}
