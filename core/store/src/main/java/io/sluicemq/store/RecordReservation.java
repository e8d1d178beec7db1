package io.sluicemq.store;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Buffer space claimed for one record. Owned by one thread and reused to avoid allocation. */
final class RecordReservation {

    private final CRC32C crc = new CRC32C();
    private ByteBuffer[] views = new ByteBuffer[8];
    private @Nullable AppendBuffer buffer;
    private @Nullable ByteBuffer view;
    private int offset;

    void set(AppendBuffer claimedIn, int claimedAt) {
        buffer = claimedIn;
        offset = claimedAt;
        view = viewOf(claimedIn);
    }

    private ByteBuffer viewOf(AppendBuffer target) {
        int slot = target.slot;
        if (slot < 0) {
            return target.memory.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        }
        if (slot >= views.length) {
            views = Arrays.copyOf(views, Math.max(slot + 1, views.length * 2));
        }
        if (views[slot] == null) {
            views[slot] = target.memory.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        }
        return views[slot];
    }

    /** Returns a view whose position and limit delimit the payload. */
    ByteBuffer payload(int payloadBytes) {
        int start = offset + JournalRecordFormat.HEADER_BYTES;
        return Objects.requireNonNull(view).limit(start + payloadBytes).position(start);
    }

    /** Writes a second record, for which the claim has space after the first one. Call before {@link #complete}. */
    void addSecond(int firstPayloadBytes, int type, ByteBuffer payload, long journalId) {
        int at = offset + JournalRecordFormat.recordBytes(firstPayloadBytes);
        ByteBuffer target = Objects.requireNonNull(view).clear();
        target.put(at + JournalRecordFormat.HEADER_BYTES, payload, payload.position(), payload.remaining());
        JournalRecordFormat.complete(target, at, payload.remaining(), type, Objects.requireNonNull(buffer).base + at,
                -1,
                journalId, crc);
    }

    /** Publishes the record to the writer. */
    void complete(int payloadBytes, int type, long synced, long journalId) {
        AppendBuffer claimed = Objects.requireNonNull(buffer);
        long position = claimed.base + offset;
        JournalRecordFormat.complete(Objects.requireNonNull(view), offset, payloadBytes, type, position,
                Math.min(synced, position), journalId, crc);
        claimed.release();
        buffer = null;
        view = null;
    }
}
