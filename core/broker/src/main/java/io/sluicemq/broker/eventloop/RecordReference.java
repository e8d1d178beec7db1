package io.sluicemq.broker.eventloop;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Adds a journal record to a {@linkplain PublishObserver#tapFor tap}, which never holds the message in memory. */
public record RecordReference(Metadata metadata, long position, int recordPortion) implements CommittedMessage {
    public RecordReference(int headerBytes, int bodyBytes, long position, int recordPortion) {
        this(new Metadata(headerBytes, bodyBytes, 0, Message.NO_TTL, 0, ConnectionIdentity.NO_CONNECTION), position,
                recordPortion);
    }

    /** Returns the queues that a record names if the tap, which may be null, shares it. */
    public static long[] queueIds(long[] own, @Nullable QueueProxy tap) {
        if (tap == null) {
            return own;
        }
        long[] all = Arrays.copyOf(own, own.length + 1);
        all[own.length] = tap.queue().id();
        return all;
    }

    @Override
    public @Nullable Message message() {
        return null;
    }

    @Override
    public @Nullable MessageCapacityCharge charge() {
        return null;
    }

    @Override
    public long location(boolean journaledQueue) {
        return position;
    }

    @Override
    public int portion(boolean journaledQueue) {
        return recordPortion;
    }
}
