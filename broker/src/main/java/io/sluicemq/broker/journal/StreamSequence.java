package io.sluicemq.broker.journal;

/** The stream and number under which a message arrived from another broker; see {@link BridgeRecord.Mark}. */
public record StreamSequence(long streamId, long number) {
    static final int BYTES = 2 * Long.BYTES;
}
