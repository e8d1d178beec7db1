package io.sluicemq.broker.journal;

import io.sluicemq.api.bridge.BridgeConsumerSpec;
import java.nio.charset.StandardCharsets;
import java.util.UUID;

/** The stream and number under which a message arrived from another broker; see {@link BridgeRecord.Mark}. */
public record StreamSequence(long streamId, long number) {
    static final int BYTES = 2 * Long.BYTES;

    /** Returns the stream of the copies that a home shard lends. It is negative, and each queue has its own mark. */
    public static long idOfCopies(String shard) {
        return UUID.nameUUIDFromBytes(shard.getBytes(StandardCharsets.UTF_8)).getLeastSignificantBits()
                | Long.MIN_VALUE;
    }

    /** Returns the link of the {@link BridgeRecord.Transfers} that describe a stream of copies. */
    public static String copyLink(long streamId) {
        return BridgeConsumerSpec.COPY_PREFIX + streamId;
    }

    public static boolean isCopyLink(String link) {
        return link.startsWith(BridgeConsumerSpec.COPY_PREFIX);
    }

    /** Reverses {@link #copyLink}. */
    public static long idOfLink(String link) {
        return Long.parseLong(link.substring(BridgeConsumerSpec.COPY_PREFIX.length()));
    }
}
