package io.sluicemq.broker.journal;

/**
 * The source of a message, which its record stores so that a crash cannot repeat the transfer. It is a link's transfer
 * sequence and sequence number ({@link LinkRecord.Mark}), a session and its packet identifier, or the queue and
 * position that a dead letter or a deferred message has left. Transfer sequences, sessions and queues share one range
 * of IDs.
 */
public record TransferSource(long sourceId, long number) {
    public static final int BYTES = 2 * Long.BYTES;
}
