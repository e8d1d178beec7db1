package io.sluicemq.store;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * One entry of a {@link JournalRecordFormat#MIRROR} record, which repeats an earlier record.
 *
 * <pre>
 *  entry = position (i64) type (u8) length (i32) payload
 * </pre>
 */
record MirroredRecord(long position, int type, ByteBuffer bytes) {

    static final int PREFIX_BYTES = Long.BYTES + 1 + Integer.BYTES;

    static MirroredRecord decode(ByteBuffer in) {
        long position = in.getLong();
        int type = in.get() & 0xFF;
        byte[] bytes = new byte[in.getInt()];
        in.get(bytes);
        return new MirroredRecord(position, type, ByteBuffer.wrap(bytes));
    }

    void encode(ByteBuffer out) {
        out.putLong(position).put((byte) type).putInt(bytes.remaining()).put(payload());
    }

    int encodedBytes() {
        return PREFIX_BYTES + bytes.remaining();
    }

    ByteBuffer payload() {
        return bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Returns the position after the original record. */
    long end() {
        return position + JournalRecordFormat.recordBytes(bytes.remaining());
    }
}
