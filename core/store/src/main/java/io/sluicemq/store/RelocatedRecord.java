package io.sluicemq.store;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The payload of a {@link JournalRecordFormat#MOVED} record: the original position, type and payload. */
record RelocatedRecord(long from, int type, ByteBuffer payload) {

    static RelocatedRecord decode(ByteBuffer moved) {
        int start = moved.position();
        int prefix = JournalRecordFormat.MOVED_PREFIX_BYTES;
        return new RelocatedRecord(moved.getLong(start), moved.get(start + 8) & 0xFF,
                moved.slice(start + prefix, moved.remaining() - prefix).order(ByteOrder.LITTLE_ENDIAN));
    }

    static void encodePrefix(ByteBuffer target, long from, int type) {
        target.putLong(from).put((byte) type).put((byte) 0).putShort((short) 0);
    }
}
