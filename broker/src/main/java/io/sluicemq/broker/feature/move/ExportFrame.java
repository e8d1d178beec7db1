package io.sluicemq.broker.feature.move;

import io.sluicemq.broker.checkpoint.CheckpointChunks;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * One unit of an export. The pieces of the export split the frames at any byte.
 *
 * <pre>
 *  export  = header { listed } { body | uses | message | block } { state } end
 *  frame   = kind (u8) key (i64) length (i32) payload                little-endian
 *
 *  kind       key                 payload
 *  1 header   record version      secret (2 i64) highest queue ID (i64) entries outside of blocks (i64) listed (i32)
 *  2 body     ID of the sequence  the next bytes of a large body, which precedes its first message
 *  3 message  position            a message record; the positions ascend
 *  4 state    0                   a checkpoint chunk
 *  5 end      CRC-32C of all earlier frames
 *  6 listed   0                   positions (i64) that the state mentions; they ascend
 *  7 uses     a count             none; this many entries of index blocks refer to each of the following messages
 *  8 block    position            an index block, which follows everything that it refers to
 * </pre>
 */
record ExportFrame(byte kind, long key, ByteBuffer payload) {
    static final byte HEADER = 1;
    static final byte BODY = 2;
    static final byte MESSAGE = 3;
    static final byte STATE = 4;
    static final byte END = 5;
    static final byte LISTED = 6;
    static final byte USES = 7;
    static final byte BLOCK = 8;
    static final int PREFIX_BYTES = 1 + Long.BYTES + Integer.BYTES;

    ByteBuffer prefix() {
        return CheckpointChunks.chunk(PREFIX_BYTES).put(kind).putLong(key).putInt(payload.remaining()).flip();
    }

    void addTo(CRC32C checksum) {
        checksum.update(prefix());
        checksum.update(payload.duplicate());
    }

    /** Moves as many bytes as both buffers allow. */
    static void transfer(ByteBuffer from, ByteBuffer to) {
        int bytes = Math.min(from.remaining(), to.remaining());
        to.put(from.slice(from.position(), bytes));
        from.position(from.position() + bytes);
    }
}
