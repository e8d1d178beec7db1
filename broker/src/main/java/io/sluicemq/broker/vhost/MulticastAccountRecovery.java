package io.sluicemq.broker.vhost;

import io.sluicemq.base.LogEvent;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.config.BrokerConfig;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.recovery.RecoveredQueue;
import io.sluicemq.store.Journal;
import java.io.IOException;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import org.agrona.collections.Long2ObjectHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Charges recovered messages to their topics and exchanges, on the start-up thread. Checkpoints do not record where a
 * message was published, so this class reads the address from the journal, for queues that have a binding.
 */
public final class MulticastAccountRecovery {

    /** The peak heap per charged queue entry during recovery. */
    private static final int ENTRY_BYTES = 200;

    private static final class PendingCharge {
        private final CapacityAccount account;
        private final int queues;
        private @Nullable ExchangeUsageCharge charge;

        PendingCharge(CapacityAccount account, int queues) {
            this.account = account;
            this.queues = queues;
        }

        ExchangeUsageCharge charge(int sizeBytes) {
            if (charge == null) {
                account.addUnreserved(ExchangeUsageCharge.bytes(sizeBytes, queues), 1);
                charge = new ExchangeUsageCharge(account, sizeBytes, queues);
            }
            return charge;
        }
    }

    private static final Logger LOG = LoggerFactory.getLogger(MulticastAccountRecovery.class);

    private final Journal journal;
    private final boolean enabled;

    /** A backlog that predates its limit can be so large that charging all of it would exhaust the heap. */
    private long remainingEntries;

    public MulticastAccountRecovery(Journal journal, BrokerConfig config) {
        this.journal = journal;
        this.enabled = config.addressSettings().mayLimitMulticastAddresses();
        this.remainingEntries = config.memoryBudgetBytes() / ENTRY_BYTES;
    }

    /** Call after the host's routing table is restored and before its queues take their messages. */
    void rebuild(VirtualHost host, Collection<RecoveredQueue> queues) {
        if (!enabled) {
            return;
        }
        List<RecoveredQueue> bound =
                queues.stream().filter(queue -> host.table().hasBindingsToQueue(queue.spec().name())
                        || host.table().hasAnycastMembers(queue.spec().address())).toList();
        LongBuffer positions =
                LongBuffer.allocate(Math.toIntExact(bound.stream().mapToLong(queue -> queue.messages().size()).sum()));
        bound.forEach(queue -> queue.messages().forEachPosition(positions::put));
        Long2ObjectHashMap<PendingCharge> charges = read(host, positions.array());
        bound.forEach(queue -> queue.messages().attachCharges((position, sizeBytes) -> {
            PendingCharge pending = charges.get(position);
            return pending == null ? null : pending.charge(sizeBytes);
        }));
    }

    /** @param positions has a message's position once for each queue that holds it */
    private Long2ObjectHashMap<PendingCharge> read(VirtualHost host, long[] positions) {
        Arrays.sort(positions);
        Long2ObjectHashMap<PendingCharge> charges = new Long2ObjectHashMap<>();
        long uncounted = 0;
        String cause = "message memory is too small to track them";
        int next = 0;
        while (next < positions.length && remainingEntries > 0) {
            int first = next;
            while (next < positions.length && positions[next] == positions[first]) {
                next++;
            }
            try {
                MessageRecord.PublishAddress address = MessageRecord.address(journal.peekRecovered(positions[first]));
                CapacityAccount account = host.multicastAccount(address.exchange(), address.routingKey());
                if (account != null) {
                    charges.put(positions[first], new PendingCharge(account, next - first));
                    remainingEntries -= next - first;
                }
            } catch (IOException e) {
                // One unreadable message must not prevent the broker from serving the others.
                uncounted += next - first;
                cause = e.toString();
            }
        }
        uncounted += positions.length - next;
        if (uncounted > 0) {
            LogEvent.ADDRESS_USAGE_INCOMPLETE.log(LOG,
                    "Recovery did not count {} messages in virtual host '{}' against their topic or exchange: {}",
                    uncounted, host.name(), cause);
        }
        return charges;
    }
}
