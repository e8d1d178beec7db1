package io.sluicemq.broker.queue.index;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.store.JournalClient;
import java.util.List;

/**
 * Refers to an immutable journal record that holds a part of a queue's index, and summarizes the messages in it. A
 * <em>leaf</em> holds index entries, and a <em>directory</em> holds references to other blocks. The ranges are bounds,
 * because recovery drops transient messages without rewriting their blocks.
 *
 * @param payloadBytes the size of the record
 * @param firstSequence the lowest sequence number; for scheduled messages, the lowest at {@code earliestMillis}
 * @param lastSequence the highest sequence number; for scheduled messages, the highest at {@code latestMillis}
 * @param earliestMillis the lowest {@linkplain IndexEntry#dueAtMillis due time}
 * @param minPosition the lowest position of a message or of a block below this one
 * @param durable the part of {@code totals} that survives a restart
 */
public record IndexBlock(
        long position, int payloadBytes, boolean isDirectory, long firstSequence, long lastSequence,
        long earliestMillis, long latestMillis, long minPosition, long maxPosition, Totals totals, Totals durable)
        implements Comparable<IndexBlock> {

    /** The heap size of a reference with its totals. */
    static final int HEAP_BYTES = 144;

    /** Sums over index entries. {@code expiring} counts those with an expiry time. */
    public record Totals(long entries, long portionBytes, long headerBytes, long bodyBytes, long expiring) {

        public static final Totals NONE = new Totals(0, 0, 0, 0, 0);

        public static Totals of(List<IndexEntry> all, boolean durableOnly) {
            long entries = 0;
            long portionBytes = 0;
            long headerBytes = 0;
            long bodyBytes = 0;
            long expiring = 0;
            for (IndexEntry each : all) {
                if (!durableOnly || each.isDurable()) {
                    entries++;
                    portionBytes += each.portion();
                    headerBytes += each.headerBytes();
                    bodyBytes += each.bodyBytes();
                    expiring += each.expiresAtMillis() == QueueEntry.NEVER ? 0 : 1;
                }
            }
            return new Totals(entries, portionBytes, headerBytes, bodyBytes, expiring);
        }

        public Totals plus(Totals other, int sign) {
            return new Totals(entries + sign * other.entries, portionBytes + sign * other.portionBytes,
                    headerBytes + sign * other.headerBytes, bodyBytes + sign * other.bodyBytes,
                    expiring + sign * other.expiring);
        }

        /** Returns the size that the queue's account counts. */
        public long sizeBytes() {
            return headerBytes + bodyBytes + Message.OVERHEAD_BYTES * entries;
        }
    }

    public IndexBlock {
        durable = durable.equals(totals) ? totals : durable.entries == 0 ? Totals.NONE : durable;
    }

    /** Returns the bytes that the journal retains for the block and its mirror. */
    public int retainedBytes() {
        return JournalClient.mirroredBytes(payloadBytes);
    }

    /** Returns whether a checkpoint may refer to the block. */
    public boolean hasDurable() {
        return durable.entries > 0;
    }

    public boolean hasTransient() {
        return totals.entries > durable.entries;
    }

    /** Returns a reference through which the transient messages are invisible. */
    IndexBlock withoutTransient() {
        return new IndexBlock(position, payloadBytes, isDirectory, firstSequence, lastSequence, earliestMillis,
                latestMillis, minPosition, maxPosition, durable, durable);
    }

    /** Returns whether a message or a block below this one may have a position in {@code [lowest, highest]}. */
    public boolean overlaps(long lowest, long highest) {
        return minPosition <= highest && maxPosition >= lowest;
    }

    /** Returns the reference to a copy of this block in another journal, whose positions {@code copy} has. */
    public IndexBlock copiedTo(IndexBlock copy) {
        return new IndexBlock(copy.position, copy.payloadBytes, isDirectory, firstSequence, lastSequence,
                earliestMillis,
                latestMillis, copy.minPosition, copy.maxPosition, totals, totals);
    }

    /** A position identifies a block. */
    @Override
    public int compareTo(IndexBlock other) {
        return Long.compare(position, other.position);
    }
}
