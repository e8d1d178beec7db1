package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.KeyOrder;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Creates the charges of stored messages during one recount of a virtual host, so that a message in several queues counts
 * once. Its copies may be different objects and journal records, so they are matched by time and content. Equal
 * messages are matched in order. The queues take turns, so one loop at a time uses an instance.
 */
public final class StoredMessageCharges {

    /** A bound on the heap for one message: its charge, and its entries here, in the queue and in a ring. */
    public static final int ENTRY_BYTES = 400;

    /** A further copy needs only its entries in the queue and in a ring. */
    private static final int COPIES_PER_ENTRY = 4;

    private record Key(CapacityAccount account, long millis, int keyHash, int sizeBytes, int checksum)
            implements Comparable<Key> {
        @Override
        public int compareTo(Key other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    /** The charges of equal messages, and the index of the next one that the current queue has not used. */
    private static final class Matches {
        final List<ExchangeUsageCharge> charges = new ArrayList<>(1);
        int next;
        @Nullable
        Object queue;
    }

    private final LinkedHashMap<Key, Matches> known = new LinkedHashMap<>();
    private final boolean ringsOnly;
    private final boolean readsPaged;
    private long remaining;
    private long joined;

    /**
     * @param ringsOnly whether all messages are already charged, and only have to be reported to their rings
     * @param readsPaged false if no limit covers messages that are paged out
     */
    public StoredMessageCharges(long maxMessages, boolean ringsOnly, boolean readsPaged) {
        this.remaining = maxMessages;
        this.ringsOnly = ringsOnly;
        this.readsPaged = readsPaged;
    }

    /** Returns whether the recount must read a message that is paged out. */
    public boolean mustRead(@Nullable MessageCapacityCharge charge) {
        if (Charges.find(charge, ExchangeUsageCharge.class) instanceof ExchangeUsageCharge usage
                && usage.account().limits().hasLimit()) {
            return usage.account().limits().isRing()
                    || !ringsOnly && usage.account().name().equals(AddressOperations.TOPIC_EXCHANGE);
        }
        return readsPaged && !ringsOnly;
    }

    /** Returns whether the memory for the recount is used up. */
    public boolean isExhausted() {
        return remaining <= 0;
    }

    /** Returns the charge of a queue's copy of a message. */
    public ExchangeUsageCharge charge(Message message, CapacityAccount account, Object queue) {
        forgetRemoved();
        CRC32C checksum = new CRC32C();
        checksum.update(message.header());
        checksum.update(message.bodyPrefix());
        Matches matches = known.computeIfAbsent(
                new Key(account, message.publishedMillis(), message.routingKey().hashCode(), message.sizeBytes(),
                        (int) checksum.getValue()),
                _ -> new Matches());
        if (matches.queue != queue) {
            matches.queue = queue;
            // The queues of an anycast address share no messages.
            boolean anycast = message.exchange().isEmpty() && account.name().equals(message.routingKey());
            matches.next = anycast ? matches.charges.size() : 0;
        }
        int index = matches.next++;
        if (index < matches.charges.size() && matches.charges.get(index).tryAddQueue()) {
            remaining -= ++joined % COPIES_PER_ENTRY == 0 ? 1 : 0;
            return matches.charges.get(index);
        }
        ExchangeUsageCharge added = ExchangeUsageCharge.ofStored(account, message.sizeBytes(), 0);
        if (index < matches.charges.size()) {
            matches.charges.set(index, added);
        } else {
            matches.charges.add(added);
            remaining--;
        }
        return added;
    }

    /** A ring evicts during the recount, so a backlog of any length fits. */
    private void forgetRemoved() {
        for (int i = 0; i < 2 && !known.isEmpty(); i++) {
            List<ExchangeUsageCharge> oldest = known.firstEntry().getValue().charges;
            if (oldest.getLast().remainingQueues() > 0) {
                return;
            }
            remaining += oldest.size();
            known.pollFirstEntry();
        }
    }
}
