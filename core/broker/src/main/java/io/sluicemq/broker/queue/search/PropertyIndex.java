package io.sluicemq.broker.queue.search;

import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.PropertyEquality;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.routing.matching.SearchKey;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The fingerprints of one property in one priority level. Its blocks need not cover all ready messages. */
@LoopOwned
final class PropertyIndex {

    /** The memory that must be available to start a block, which covers a full one. */
    private static final int BLOCK_BYTES = 6 << 10;

    /** An index that no search has used stops growing after this many consecutive messages without the property. */
    private static final int MAX_ABSENT = 1024;

    /** The probes of blocks in one lookup. The caller then reads a few messages, which lets other work run. */
    private static final int MAX_PROBES = 1024;

    private final String identifier;
    private final int level;

    /** Whether a search has used it. */
    private boolean searched;

    private final ReadyMessages ready;
    private final Share memory;
    private final TreeMap<Long, FingerprintBlock> blocks = new TreeMap<>();

    private int absent;
    private boolean refused;

    PropertyIndex(String identifier, int level, ReadyMessages ready, Share memory) {
        this.identifier = identifier;
        this.level = level;
        this.ready = ready;
        this.memory = memory;
    }

    String identifier() {
        return identifier;
    }

    int level() {
        return level;
    }

    boolean searched() {
        return searched;
    }

    void setSearched(boolean searched) {
        this.searched = searched;
    }

    boolean takesNewMessages() {
        return !refused && (searched || absent < MAX_ABSENT);
    }

    private @Nullable FingerprintBlock blockBefore(long sequence) {
        return blocks.floorEntry(sequence) instanceof Map.Entry<Long, FingerprintBlock> entry ? entry.getValue() : null;
    }

    private @Nullable FingerprintBlock blockOf(long sequence) {
        return blockBefore(sequence) instanceof FingerprintBlock block && sequence < block.to ? block : null;
    }

    boolean covers(long sequence) {
        return blockOf(sequence) instanceof FingerprintBlock block && !block.isUnknown(sequence);
    }

    /** Records a ready message that is not {@linkplain #covers covered}. Returns false if there is no memory for it. */
    boolean add(long sequence, MessageProperties properties) {
        FingerprintBlock block = blockBefore(sequence);
        if (block != null && sequence < block.to) {
            block.remove(sequence);
        } else if ((block = extend(block, sequence)) == null) {
            return false;
        }
        PropertyEquality equality = PropertyEquality.of(identifier, properties.get(identifier));
        absent = equality == null ? absent + 1 : 0;
        if (equality != null) {
            long before = block.bytes();
            block.put(sequence, SearchKey.hash(equality));
            chargeGrowth(block, before);
        }
        return true;
    }

    private @Nullable FingerprintBlock extend(@Nullable FingerprintBlock previous, long sequence) {
        boolean adjacent =
                previous != null && (previous.to == sequence || ready.firstFrom(level, previous.to) >= sequence);
        if (previous != null && adjacent && previous.canExtendTo(sequence)) {
            previous.to = sequence + 1;
            return previous;
        }
        trim();
        // An index that may never be used stays clear of the limit, so that the queue is not reported as limited.
        refused = searched ? !memory.fits(BLOCK_BYTES) : memory.headroom() < BLOCK_BYTES + memory.maxLimit() / 16;
        if (refused) {
            return null;
        }
        FingerprintBlock block = new FingerprintBlock(previous != null && adjacent ? previous.to : sequence);
        block = block.canExtendTo(sequence) ? block : new FingerprintBlock(sequence);
        block.to = sequence + 1;
        blocks.put(block.from, block);
        memory.acquire(block.bytes());
        return block;
    }

    private void chargeGrowth(FingerprintBlock block, long before) {
        if (block.bytes() != before) {
            memory.acquire(block.bytes() - before);
        }
    }

    void onRequeued(long sequence) {
        if (blockOf(sequence) instanceof FingerprintBlock block) {
            long before = block.bytes();
            block.putUnknown(sequence);
            chargeGrowth(block, before);
        }
    }

    void remove(long sequence) {
        if (blockOf(sequence) instanceof FingerprintBlock block) {
            block.remove(sequence);
            if (block.isEmpty() && ready.firstFrom(level, block.from) >= block.to) {
                drop(block);
            }
        }
    }

    /** Drops the blocks before the first ready message. */
    void trim() {
        long first = blocks.isEmpty() ? 0 : ready.firstFrom(level, 0);
        while (!blocks.isEmpty() && blocks.firstEntry().getValue().to <= first) {
            drop(blocks.firstEntry().getValue());
        }
    }

    private void drop(FingerprintBlock block) {
        blocks.remove(block.from);
        memory.release(block.bytes());
    }

    /** Releases all memory. Only a search makes the index grow again. */
    void clear() {
        if (!blocks.isEmpty()) {
            memory.release(blocks.values().stream().mapToLong(FingerprintBlock::bytes).sum());
            blocks.clear();
        }
        refused = true;
    }

    /** Returns a sequence number such that no ready message from {@code start} up to it has one of the hashes. */
    long nextCandidate(long start, long[] hashes) {
        long at = start;
        int probes = 0;
        for (FingerprintBlock block : blocks.tailMap(Objects.requireNonNullElse(blocks.floorKey(start), start))
                .values()) {
            if (at < block.from && ready.firstFrom(level, at) < block.from) {
                return at;
            } else if (at < block.to) {
                at = block.nextCandidate(Math.max(at, block.from), hashes);
                probes += hashes.length;
                if (at < block.to || probes >= MAX_PROBES) {
                    return at;
                }
            }
        }
        return at;
    }

    /**
     * The fingerprints of one property for a range of sequence numbers. Invariant: every ready message in the range
     * that has the property has an entry. Messages that have left the queue may have one too.
     */
    @LoopOwned
    private static final class FingerprintBlock {

        private static final int MAX_ENTRIES = 1024;
        private static final int MAX_RANGE = 1 << 15;
        private static final int FILTER_WORDS = 128;
        private static final int OVERHEAD_BYTES = 128;

        /** The fingerprint of a requeued message, which is a candidate of every search until it has been read. */
        private static final int UNKNOWN = 0;

        private final long from;

        /** The exclusive end of the range. */
        private long to;

        /** In ascending order. The upper half of an entry is its offset in the range, and the lower its fingerprint. */
        private int[] entries = new int[4];
        private int size;
        private int unknown;

        /** A Bloom filter of other bits of the hashes, with which a search skips 19 of 20 full blocks. */
        private final long[] filter = new long[FILTER_WORDS];

        FingerprintBlock(long from) {
            this.from = from;
            this.to = from;
        }

        long bytes() {
            return OVERHEAD_BYTES + (long) Long.BYTES * filter.length + (long) Integer.BYTES * entries.length;
        }

        boolean isEmpty() {
            return size == 0;
        }

        boolean canExtendTo(long sequence) {
            return size < MAX_ENTRIES && sequence - from < MAX_RANGE;
        }

        boolean isUnknown(long sequence) {
            return unknown > 0 && Arrays.binarySearch(entries, 0, size, entry(sequence, UNKNOWN)) >= 0;
        }

        void put(long sequence, long hash) {
            filter[wordOf(hash)] |= bitsOf(hash);
            insert(sequence, fingerprintOf(hash));
        }

        /** Ensures that a message has an entry. */
        void putUnknown(long sequence) {
            if (!isAt(ceiling(sequence), sequence)) {
                insert(sequence, UNKNOWN);
                unknown++;
            }
        }

        private void insert(long sequence, int fingerprint) {
            int at = ceiling(sequence);
            entries = size == entries.length ? Arrays.copyOf(entries, 2 * size) : entries;
            System.arraycopy(entries, at, entries, at + 1, size++ - at);
            entries[at] = entry(sequence, fingerprint);
        }

        void remove(long sequence) {
            int at = ceiling(sequence);
            if (isAt(at, sequence)) {
                unknown -= (char) entries[at] == UNKNOWN ? 1 : 0;
                System.arraycopy(entries, at + 1, entries, at, --size - at);
            }
        }

        /** Returns the first sequence number from {@code start} on that may have one of the hashes, or {@link #to}. */
        long nextCandidate(long start, long[] hashes) {
            int found = size;
            for (long hash : hashes) {
                if (unknown > 0 || (filter[wordOf(hash)] & bitsOf(hash)) == bitsOf(hash)) {
                    int fingerprint = fingerprintOf(hash);
                    int at = ceiling(start);
                    while (at < found && (char) entries[at] != fingerprint && (char) entries[at] != UNKNOWN) {
                        at++;
                    }
                    found = at;
                }
            }
            return found == size ? to : from + (entries[found] >>> Character.SIZE);
        }

        private int ceiling(long sequence) {
            int at = Arrays.binarySearch(entries, 0, size, entry(sequence, UNKNOWN));
            return at < 0 ? -1 - at : at;
        }

        private boolean isAt(int index, long sequence) {
            return index < size && from + (entries[index] >>> Character.SIZE) == sequence;
        }

        private int entry(long sequence, int fingerprint) {
            return ((int) (sequence - from) << Character.SIZE) | fingerprint;
        }

        private static int fingerprintOf(long hash) {
            return Math.max(1, (char) hash);
        }

        private static int wordOf(long hash) {
            return (int) (hash >>> 16) & (FILTER_WORDS - 1);
        }

        private static long bitsOf(long hash) {
            return (1L << (hash >>> 32)) | (1L << (hash >>> 40));
        }
    }
}
