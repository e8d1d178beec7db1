package io.sluicemq.broker.queue.index;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.broker.queue.entry.CompactLongIntMap;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A message with a future delivery time or in a redelivery delay; only an index entry if it is in the journal. */
public final class ScheduledMessage implements Comparable<ScheduledMessage> {

    /** Heap size with its node in the sorted set, excluding the message. */
    public static final int HEAP_BYTES = 104;

    public static final int ENCODED_BYTES = Short.BYTES + Long.BYTES + 3 * Integer.BYTES + 2 * Long.BYTES;

    /** Millions of years away. A due time is part of the ID of a message, which must not overflow. */
    private static final long MAX_DUE_MILLIS = 1L << 60;
    /** The {@link #arrivalOrder} of a message that has not been added to its queue. */
    public static final long UNNUMBERED = -1;
    public static final ScheduledMessage BEFORE_ALL = key(Long.MIN_VALUE, 0);

    private final int level;
    /** A {@link PagedIndex} location; changed by compaction. */
    private long location;
    private int portion;
    private final int headerBytes;
    private final int bodyBytes;
    private final long expiresAtMillis;
    private long notBeforeMillis;
    /** Null if the message is in the journal. */
    private @Nullable Message message;
    /** Its charge to accounts other than the queue's; may be null. */
    private @Nullable MessageCapacityCharge charge;
    private long arrivalOrder = UNNUMBERED;
    private @Nullable DelayedRedelivery redelivery;

    public ScheduledMessage(
            int level, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            long notBeforeMillis,
            @Nullable Message message, @Nullable MessageCapacityCharge charge) {
        this.level = level;
        this.location = location;
        this.portion = portion;
        this.headerBytes = headerBytes;
        this.bodyBytes = bodyBytes;
        this.expiresAtMillis = expiresAtMillis;
        this.notBeforeMillis = Math.clamp(notBeforeMillis, 1, MAX_DUE_MILLIS);
        this.message = message;
        this.charge = charge;
    }

    public int level() {
        return level;
    }

    public long location() {
        return location;
    }

    public void setLocation(long location) {
        this.location = location;
    }

    /** Replaces the message with its record. */
    public void onPagedOut(long location, int portion) {
        this.location = location;
        this.portion = portion;
        message = null;
    }

    public void relocateBy(long delta) {
        location += delta;
    }

    public int portion() {
        return portion;
    }

    public int headerBytes() {
        return headerBytes;
    }

    public int bodyBytes() {
        return bodyBytes;
    }

    public long expiresAtMillis() {
        return expiresAtMillis;
    }

    public @Nullable Message message() {
        return message;
    }

    public void setMessage(@Nullable Message message) {
        this.message = message;
    }

    public @Nullable MessageCapacityCharge charge() {
        return charge;
    }

    public void setCharge(@Nullable MessageCapacityCharge charge) {
        this.charge = charge;
    }

    public long arrivalOrder() {
        return arrivalOrder;
    }

    public void setArrivalOrder(long arrivalOrder) {
        this.arrivalOrder = arrivalOrder;
    }

    /** Returns null unless the message waits for the end of a redelivery delay. */
    public @Nullable DelayedRedelivery redelivery() {
        return redelivery;
    }

    /** Makes it a delayed redelivery with a new delivery time. It must not be in a {@link ScheduledIndex}. */
    public void delay(DelayedRedelivery state, long untilMillis) {
        redelivery = state;
        notBeforeMillis = Math.clamp(untilMillis, 1, MAX_DUE_MILLIS);
    }

    /** Converts an entry that {@linkplain QueueEntry#isScheduled is scheduled}. */
    public static ScheduledMessage of(QueueEntry entry, int level) {
        Message message = entry.queuedMessage();
        return new ScheduledMessage(
                level, entry.position(), entry.portion(), message.headerBytes(), message.bodyBytes(),
                entry.steadyExpiryMillis(),
                entry.owner().clock().fromWall(message.notBeforeMillis()), entry.hasRecord() ? null : message,
                message.charge());
    }

    public static ScheduledMessage of(IndexEntry stored) {
        ScheduledMessage entry =
                new ScheduledMessage(stored.level(), stored.location(), stored.portion(), stored.headerBytes(),
                        stored.bodyBytes(), stored.expiresAtMillis(), stored.notBeforeMillis(), null, null);
        entry.arrivalOrder = stored.sequence();
        entry.redelivery = stored.redelivery();
        return entry;
    }

    /** Returns this entry if it is durable, and otherwise a copy with the plain position of its record. */
    public ScheduledMessage withoutTransientFlag() {
        return isJournaled() ? this : of(toIndexEntry().copiedTo(PagedIndex.position(location)));
    }

    public IndexEntry toIndexEntry() {
        return new IndexEntry(arrivalOrder, location, portion, headerBytes, bodyBytes, expiresAtMillis, level,
                notBeforeMillis, CompactLongIntMap.ABSENT, redelivery);
    }

    /** Returns an object that serves only to search a {@link ScheduledIndex}. */
    public static ScheduledMessage key(long dueAtMillis, long arrivalOrder) {
        return of(new IndexEntry(arrivalOrder, 0, 0, 0, 0, dueAtMillis, 0, dueAtMillis));
    }

    /** Returns the delivery time or the expiry time, whichever is earlier. */
    public long dueAtMillis() {
        return Math.min(notBeforeMillis, expiresAtMillis);
    }

    public int sizeBytes() {
        return headerBytes + bodyBytes + Message.OVERHEAD_BYTES;
    }

    public boolean isJournaled() {
        return location >= 0 && !PagedIndex.isTransient(location);
    }

    @Override
    public int compareTo(ScheduledMessage other) {
        int order = Long.compare(dueAtMillis(), other.dueAtMillis());
        return order == 0 ? Long.compare(arrivalOrder, other.arrivalOrder) : order;
    }

    public void encode(ByteBuffer out) {
        out.putShort((short) level).putLong(location).putInt(portion).putInt(headerBytes).putInt(bodyBytes)
                .putLong(expiresAtMillis).putLong(notBeforeMillis);
    }

    /** Decodes the fields that follow the level. */
    public static ScheduledMessage decode(int level, ByteBuffer in) {
        return new ScheduledMessage(
                level, in.getLong(), in.getInt(), in.getInt(), in.getInt(), in.getLong(), in.getLong(), null, null);
    }
}
