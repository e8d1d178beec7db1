package io.sluicemq.broker.engine;

/**
 * The first byte of checkpoint chunks other than queue sections. The values are part of the on-disk format.
 * <pre>
 *  topology       = 3 (u8) { length (i32) topology record }   one virtual host; may span several chunks
 *  moves          = 4 (u8) { from (i64) to (i64) }            records recently copied by compaction
 *  highest queue  = 5 (u8) id (i64)                           upper bound of all queue ids used
 * </pre>
 */
final class CheckpointChunkType {

    static final byte TOPOLOGY = 3;
    static final byte MOVES = 4;
    static final byte HIGHEST_QUEUE = 5;

    private CheckpointChunkType() {}
}
