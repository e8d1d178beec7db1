package io.sluicemq.store;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * The record layout: little-endian, aligned to 8 bytes.
 *
 * <pre>
 *  0          4          8      9            12
 *  +----------+----------+------+------------+---------------- - - - --+--------------+
 *  |  length  | checksum | type | syncedBack | payload                 | 0..7 zeros   |
 *  +----------+----------+------+------------+---------------- - - - --+--------------+
 *
 *  length      header plus payload, at least 12; 0 means no record
  *  checksum    CRC-32C of bytes 8 to length, XOR a {@link #mask} of the position, length and journal ID
  *  type        1 to {@value #MAX_USER_TYPE}: caller-defined; higher values are internal
  *  syncedBack  the journal was synced up to position - 8 * syncedBack when this was written; 0xFFFFFF: unknown
  * </pre>
  *
  * <p>{@code syncedBack} distinguishes a torn tail from corruption. After a power loss the disk may keep later unsynced
  * data and lose earlier data, which is harmless. If a record after the gap shows that the gap was synced, confirmed
  * data was lost.
  *
  * <p>The length is written last, with release semantics: in a buffer, 0 marks a claimed but incomplete record.
 */
final class JournalRecordFormat {

    static final int HEADER_BYTES = 12;
    static final int ALIGNMENT = 8;
    static final int MAX_PAYLOAD_BYTES = 1 << 30;
    static final int MAX_USER_TYPE = 239;

    /** Padding left by an aborted claim. */
    static final int PAD = 255;
    /** Ends a segment. Payload: the start position of the next segment (8 bytes). */
    static final int SEAL = 254;
    /** An empty record, written only for its {@code syncedBack}. */
    static final int MARK = 253;
    /** A compaction copy. Payload: old position (8 bytes), original type (1), 3 zeros, original payload. */
    static final int MOVED = 252;

    /** Repeats earlier records; see {@link MirroredRecord}. */
    static final int MIRROR = 251;

    /** Describes the copy directly before it. Payload: the first position of the record (8 bytes), the caller's bytes. */
    static final int DESCRIPTION = 250;

    static final int SEAL_PAYLOAD_BYTES = 8;
    static final int SEAL_BYTES = aligned(HEADER_BYTES + SEAL_PAYLOAD_BYTES);
    static final int MOVED_PREFIX_BYTES = 12;

    static final int SYNCED_UNKNOWN = 0xFFFFFF;

    private static final int CHECKSUM_AT = 4;
    private static final int TYPE_AT = 8;

    static final int CHECKSUM_START = TYPE_AT;

    private static final VarHandle INT =
            MethodHandles.byteBufferViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

    private JournalRecordFormat() {}

    /** Whether recovery restores the same state without the records of an internal type. */
    static boolean isMetadata(int type) {
        return type == MIRROR || type == DESCRIPTION || type == PAD || type == MARK;
    }

    static int aligned(int length) {
        return (length + ALIGNMENT - 1) & -ALIGNMENT;
    }

    static int recordBytes(int payloadBytes) {
        return aligned(HEADER_BYTES + payloadBytes);
    }

    /** The checksum mask, which makes a record valid at only one position of one journal. */
    static int mask(long journalId, long position, int length) {
        long x = (position ^ journalId) + length * 0x9E3779B97F4A7C15L;
        x = (x ^ x >>> 32) * 0xD6E8FEB86659FD93L;
        return (int) (x ^ x >>> 32);
    }

    /**
     * The word that follows the last write in a recycled file, where zeros cannot show that the write was complete. It
     * has a length of 0 and a checksum, and the next record overwrites it.
     */
    static long endMarker(long journalId, long position) {
        return (long) mask(journalId, position, 0) << Integer.SIZE;
    }

    /**
     * Writes the header of a record whose payload is in place.
     *
     * @param buffer must be direct and aligned if other threads poll the length; its limit is changed
     * @param synced the known synced position, at most {@code position}
     */
    static void complete(
            ByteBuffer buffer, int offset, int payloadBytes, int type, long position, long synced, long journalId,
            CRC32C crc) {
        int length = HEADER_BYTES + payloadBytes;
        long back = (position - synced) / ALIGNMENT;
        int syncedBack = synced < 0 || back >= SYNCED_UNKNOWN ? SYNCED_UNKNOWN : (int) back;
        buffer.clear();
        buffer.putInt(offset + TYPE_AT, type | syncedBack << 8);
        buffer.putInt(offset + CHECKSUM_AT, checksum(buffer, offset, length, position, journalId, crc));
        INT.setRelease(buffer, offset, length);
    }

    /** Encodes an internal record for a file that is synced before it joins a journal. */
    static ByteBuffer encodeSynced(int type, ByteBuffer payload, long position, long journalId) {
        int payloadBytes = payload.remaining();
        ByteBuffer record = ByteBuffer.allocateDirect(recordBytes(payloadBytes)).order(ByteOrder.LITTLE_ENDIAN);
        record.position(HEADER_BYTES).put(payload);
        complete(record, 0, payloadBytes, type, position, position, journalId, new CRC32C());
        return record.clear();
    }

    /** Returns the record length, or 0 if it is incomplete. A non-zero result makes the contents visible. */
    static int lengthAcquire(ByteBuffer buffer, int offset) {
        return (int) INT.getAcquire(buffer, offset);
    }

    static int length(ByteBuffer buffer, int offset) {
        return buffer.getInt(offset);
    }

    static int type(ByteBuffer buffer, int offset) {
        return buffer.get(offset + TYPE_AT) & 0xFF;
    }

    /** Returns the synced position at the time the record was written, or -1 if unknown. */
    static long syncedBefore(ByteBuffer buffer, int offset, long position) {
        int back = buffer.getInt(offset + TYPE_AT) >>> 8;
        return back == SYNCED_UNKNOWN ? -1 : position - (long) back * ALIGNMENT;
    }

    /** Whether the buffer holds an intact record at {@code offset}. Changes the buffer's limit. */
    static boolean isValid(ByteBuffer buffer, int offset, int length, long position, long journalId, CRC32C crc) {
        return length >= HEADER_BYTES
                && length <= buffer.capacity() - offset
                && type(buffer, offset) != 0
                && buffer.getInt(offset + CHECKSUM_AT) == checksum(buffer, offset, length, position, journalId, crc);
    }

    /** Validates a header against a precomputed checksum of the bytes from {@link #CHECKSUM_START}. */
    static boolean isValid(ByteBuffer buffer, int offset, int length, long position, long journalId, int sum) {
        return type(buffer, offset) != 0
                && buffer.getInt(offset + CHECKSUM_AT) == (sum ^ mask(journalId, position, length));
    }

    private static int checksum(ByteBuffer buffer, int offset, int length, long position, long journalId, CRC32C crc) {
        crc.reset();
        buffer.limit(offset + length).position(offset + TYPE_AT);
        crc.update(buffer);
        buffer.clear();
        return (int) crc.getValue() ^ mask(journalId, position, length);
    }
}
