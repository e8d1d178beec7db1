package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.message.SavedCopy;
import io.sluicemq.broker.resource.capacity.KeyDemand;
import io.sluicemq.broker.resource.capacity.KeyShares;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A message that a transaction adds to its queues. It does not change after the commit, so any loop may read it. */
public interface CommittedMessage {

    /** The metadata that a queue needs to index a message without reading it; see {@link Message}. */
    record Metadata(
            int headerBytes, int bodyBytes, int priority, long ttlMillis, long notBeforeMillis, long publisherId) {

        public static Metadata of(Message message) {
            return new Metadata(
                    message.header().length, message.bodyBytes(), message.priority(), message.ttlMillis(),
                    message.notBeforeMillis(), message.publisherId());
        }

        public int sizeBytes() {
            return headerBytes + bodyBytes + Message.OVERHEAD_BYTES;
        }
    }

    /** Returns what these messages add to the keys of a fair queue. */
    static KeyDemand keyDemand(List<? extends CommittedMessage> messages, KeyShares shares) {
        List<Message> resident = new ArrayList<>();
        for (CommittedMessage each : messages) {
            if (!(each.message() instanceof Message message)) {
                return KeyDemand.UNKNOWN;
            }
            resident.add(message);
        }
        return shares.demandOf(resident);
    }

    /** Returns the message, or null if it is paged out. */
    @Nullable
    Message message();

    Metadata metadata();

    /** Returns the {@link Message#historyId} of a message that is paged out. */
    default @Nullable HistoryId historyId() {
        return null;
    }

    /** Returns the delivery count with which a replay restores it, or {@link SavedCopy#NOT_DELIVERED}. */
    default int failedDeliveries() {
        return SavedCopy.NOT_DELIVERED;
    }

    /** Returns whether it was recovered, so that only its record has its history ID. */
    default boolean isRecovered() {
        return false;
    }

    /** Returns the charge to accounts other than those of its queues, or null. */
    @Nullable
    MessageCapacityCharge charge();

    /** Returns its paged index location for a queue of this kind; transient only if the message is paged out. */
    long location(boolean journaledQueue);

    /** Returns the bytes of the record at {@link #location} that each queue accounts for. */
    int portion(boolean journaledQueue);
}
