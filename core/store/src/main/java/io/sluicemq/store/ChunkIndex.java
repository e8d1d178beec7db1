package io.sluicemq.store;

import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The live {@linkplain ChunkSequence chunk sequences} of a journal, and the records that refer to them. A record that is
 * with a {@linkplain #addReference reference} to a sequence keeps it until {@link Journal#release} has released the
 * record. A sequence therefore outlives every record that recovery could find. Thread-safe.
 *
 * <pre>
 *  snapshot entry = 1 (u8) id (i64) firstIndex (i32) count (i32) { position (i64) end (i32) }
 *                 | 2 (u8) position (i64) id (i64)
 * </pre>
 */
public final class ChunkIndex {

    static final byte CHUNKS = 1;
    static final byte REFERENCE = 2;

    /** The heap size of a sequence without its entries, including its slot in the index and one reference. */
    private static final int SEQUENCE_BYTES = 256;

    private static final int MAX_ENTRY_HEADER_BYTES = 17;

    /** Receives changes on the thread that caused them. */
    public interface Listener {
        /** @param reclaimable as the result of {@link Journal#release} */
        void onReleased(int sequences, long bytes, long heapBytes, boolean reclaimable);
    }

    /** @param holders how often the record is retained */
    private record Reference(ChunkSequence sequence, AtomicLong holders) {}

    private final Journal journal;
    private final Map<Long, ChunkSequence> sequences = new ConcurrentHashMap<>();
    private final Map<Long, Reference> references = new ConcurrentHashMap<>();
    private final AtomicLong appendedBytes = new AtomicLong();
    /** The sequences that hold a copy of a record's body, by the position of that record. Not persistent. */
    private final Map<Long, ChunkSequence> copies = new ConcurrentHashMap<>();
    private volatile Listener listener = (_, _, _, _) -> {};

    ChunkIndex(Journal journal) {
        this.journal = journal;
    }

    public void setListener(Listener value) {
        listener = value;
    }

    /** Returns the estimated heap size of this many sequences with this many chunks in total. */
    public static long heapBytes(int sequences, int chunks) {
        return (long) sequences * SEQUENCE_BYTES + (long) chunks * ChunkSequence.ENTRY_BYTES;
    }

    /** Returns a live view of all sequences. */
    public Iterable<ChunkSequence> sequences() {
        return Collections.unmodifiableCollection(sequences.values());
    }

    /** Returns the sequence with this ID without retaining it, or null if it has been deleted. */
    public @Nullable ChunkSequence find(long id) {
        return sequences.get(id);
    }

    /** Returns the sequence that the record at this position refers to, or null. */
    public @Nullable ChunkSequence referencedBy(long position) {
        Reference reference = references.get(position);
        return reference == null ? null : reference.sequence;
    }

    /** Returns the number of records that refer to a sequence. */
    public int referenceCount() {
        return references.size();
    }

    /** Lets {@link #retainCopyOf} find a complete sequence until it is deleted. The caller must hold the sequence. */
    public void registerCopy(long position, ChunkSequence sequence) {
        sequence.origin(position);
        copies.put(position, sequence);
    }

    /** Retains and returns the sequence that holds a copy of the body of the record at this position, or returns null. */
    public @Nullable ChunkSequence retainCopyOf(long position) {
        ChunkSequence copy = copies.get(position);
        return copy != null && copy.corruption() == null && copy.retain() ? copy : null;
    }

    /**
     * Appends a chunk that consists of the remaining bytes of both buffers, and consumes them.
     *
     * @param sequence null to start a sequence, of which the caller then holds one reference
     * @return the sequence, or null if the {@linkplain JournalClient#claim claim} failed
     */
    public @Nullable ChunkSequence append(
            JournalClient client, int type, @Nullable ChunkSequence sequence, ByteBuffer first, ByteBuffer second) {
        int bytes = first.remaining() + second.remaining();
        long position = client.claim(ChunkSequence.PREFIX_BYTES + bytes);
        if (position == JournalClient.NO_CAPACITY) {
            return null;
        }
        ChunkSequence target = sequence == null ? create(position, new ChunkSequence.Entries()) : sequence;
        client.payload().putLong(target.id()).putInt(target.count()).putInt(target.length()).put(first).put(second);
        client.commit(type);
        journal.retain(position, ChunkSequence.PREFIX_BYTES + bytes, 1);
        target.add(position, bytes);
        appendedBytes.addAndGet(bytes);
        return target;
    }

    /** Returns the bytes of all chunks that have been appended since the journal was opened. */
    public long appendedBytes() {
        return appendedBytes.get();
    }

    ChunkSequence create(long id, ChunkSequence.Entries entries) {
        ChunkSequence sequence = new ChunkSequence(this, id, entries);
        sequences.put(id, sequence);
        return sequence;
    }

    /** Registers a record that was just retained {@code holders} more times. The caller must hold the sequence. */
    public void addReference(long position, ChunkSequence sequence, long holders) {
        journal.markChunkReference(position);
        references.compute(position, (_, known) -> {
            if (known == null && !sequence.retain()) {
                return null; // reading the record will fail
            }
            Reference reference = known == null ? new Reference(sequence, new AtomicLong()) : known;
            reference.holders.addAndGet(holders);
            return reference;
        });
    }

    void removeReference(long position, long holders) {
        Reference reference = references.get(position);
        if (reference != null && reference.holders.addAndGet(-holders) == 0) {
            @Nullable ChunkSequence[] unreferenced = new ChunkSequence[1];
            references.computeIfPresent(position, (_, now) -> {
                unreferenced[0] = now.holders.get() == 0 ? now.sequence : null; // it may have been referenced again
                return unreferenced[0] == null ? now : null;
            });
            if (unreferenced[0] instanceof ChunkSequence sequence) {
                sequence.release();
            }
        }
    }

    void delete(ChunkSequence sequence) {
        sequences.remove(sequence.id());
        copies.remove(sequence.origin(), sequence);
        boolean reclaimable = false;
        int count = sequence.count();
        for (int i = 0; i < count; i++) {
            reclaimable |= journal.release(sequence.position(i), sequence.payloadBytes(i), 1);
        }
        listener.onReleased(1, sequence.length(), heapBytes(1, count), reclaimable);
    }

    /** Adds the chunks that a search covers. Visits every chunk of the sequences that began before its end. */
    public void findLive(LiveRecordSearch search) {
        for (ChunkSequence sequence : sequences.values()) {
            for (int i = sequence.id() > search.highest() ? -1 : sequence.count() - 1; i >= 0; i--) {
                long position = sequence.position(i);
                if (search.covers(position)) {
                    search.add(position);
                }
            }
        }
    }

    /** A chunk that compaction may move. */
    public record Chunk(ChunkSequence sequence, int index) {}

    /** Returns the chunk in a chunk record, or null if the record is no longer needed. */
    public @Nullable Chunk findLive(long position, ByteBuffer payload) {
        ChunkSequence sequence = find(payload.getLong(payload.position()));
        int index = payload.getInt(payload.position() + ChunkSequence.INDEX_AT);
        return sequence != null && index < sequence.count() && sequence.position(index) == position
                ? new Chunk(sequence, index)
                : null;
    }

    /** Points a chunk at its durable copy. */
    public void move(Chunk chunk, long to) {
        if (chunk.sequence.move(chunk.index, to, journal)) {
            listener.onReleased(0, 0, 0, true);
        }
    }

    /**
     * Starts to encode the index for a checkpoint that has begun. It may miss later changes, which recovery replays from
     * their records.
     */
    public Snapshot snapshot() {
        return new Snapshot();
    }

    /** Encodes the index piece by piece, for {@link RecoveredChunks#restore}. Not thread-safe. */
    public final class Snapshot {

        private final Iterator<ChunkSequence> remaining = sequences.values().iterator();
        private final Iterator<Map.Entry<Long, Reference>> remainingReferences = references.entrySet().iterator();
        private @Nullable ChunkSequence current;
        private int next;

        public boolean hasNext() {
            return current != null || remaining.hasNext() || remainingReferences.hasNext();
        }

        /** Fills a little-endian buffer with whole entries. */
        public void encodeNext(ByteBuffer out) {
            while (hasNext() && out.remaining() >= MAX_ENTRY_HEADER_BYTES + ChunkSequence.ENTRY_BYTES) {
                if (current != null) {
                    encodeChunks(current, out);
                } else if (remaining.hasNext()) {
                    current = remaining.next();
                    next = 0;
                } else {
                    Map.Entry<Long, Reference> reference = remainingReferences.next();
                    out.put(REFERENCE).putLong(reference.getKey()).putLong(reference.getValue().sequence.id());
                }
            }
        }

        private void encodeChunks(ChunkSequence sequence, ByteBuffer out) {
            int left = sequence.isDeleted() ? 0 : sequence.count() - next;
            int count = Math.min(left, (out.remaining() - MAX_ENTRY_HEADER_BYTES) / ChunkSequence.ENTRY_BYTES);
            out.put(CHUNKS).putLong(sequence.id()).putInt(next).putInt(count);
            for (int end = next + count; next < end; next++) {
                out.putLong(sequence.position(next)).putInt(sequence.offset(next + 1));
            }
            current = count == left ? null : sequence;
        }
    }
}
