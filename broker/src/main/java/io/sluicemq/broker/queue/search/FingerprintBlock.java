package io.sluicemq.broker.queue.search;

import io.sluicemq.base.LoopOwned;
import java.util.Arrays;

/**
 * The fingerprints of one property for a range of sequence numbers. Invariant: every ready message in the range that
 * has the property has an entry. Messages that have left the queue may have one too.
 */
@LoopOwned
final class FingerprintBlock {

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

    long from() {
        return from;
    }

    long to() {
        return to;
    }

    void setTo(long to) {
        this.to = to;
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
