package io.sluicemq.broker.feature.move;

import io.sluicemq.broker.checkpoint.CheckpointChunks;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * One unit of an export. The pieces of the export split the frames at any byte.
 *
 * <pre>
 *  export  = pass { pass } { non-durable } { state } end
 *  pass    = header { listed } { body | uses | message | block | expand | same message | same block }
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
 *  9 expand   position            the positions (i64) in an index block of the previous pass, in their order
 * 10 same message   position      none; the previous pass lists the record, or an expanded block has it
 * 11 same block     position      none; the previous pass refers to the block, or an expanded block does
 * 12 non-durable    queue ID      none
 * </pre>
 *
 * <p>The state belongs to the last pass.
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
    static final byte EXPAND = 9;
    static final byte SAME_MESSAGE = 10;
    static final byte SAME_BLOCK = 11;
    static final byte NON_DURABLE = 12;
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
