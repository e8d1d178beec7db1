package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.broker.journal.LinkRecord;
import io.sluicemq.broker.queue.checkpoint.RecoveredDeliveries;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** Collects a queue's in-doubt messages during recovery: those that were numbered and neither removed nor released. */
public final class RecoveredTransfers implements RecoveredDeliveries {

    record InDoubt(String link, String peerNode, long number) {}

    private Map<Long, InDoubt> byPosition = new HashMap<>();
    private final Set<Long> released = new HashSet<>();
    private long lastNumber;

    /** Applies a record to the transfers of its queue. */
    public static void replay(LinkRecord.Transfers record, RecoveredMessages queue) {
        RecoveredTransfers transfers =
                queue.deliveries() instanceof RecoveredTransfers known ? known : new RecoveredTransfers();
        queue.setDeliveries(transfers);
        transfers.apply(record);
    }

    private void apply(LinkRecord.Transfers record) {
        lastNumber = Math.max(lastNumber, record.lastNumber());
        for (LinkRecord.NumberedPosition change : record.changes()) {
            if (change.position() == LinkRecord.NumberedPosition.RELEASED) {
                released.add(change.number());
            } else {
                put(change.position(), new InDoubt(record.link(), record.peerNode(), change.number()));
            }
        }
    }

    /** A checkpoint can be ahead of the replay, so the latest transfer is the one with the highest number. */
    private void put(long position, InDoubt transfer) {
        byPosition.merge(position, transfer, (one, other) -> one.number > other.number ? one : other);
    }

    @Override
    public void onRemoved(long position) {
        byPosition.remove(position);
    }

    @Override
    public void finish(LongUnaryOperator finalPosition) {
        Map<Long, InDoubt> replayed = byPosition;
        byPosition = new HashMap<>();
        replayed.forEach((position, transfer) -> put(finalPosition.applyAsLong(position), transfer));
        byPosition.entrySet().removeIf(each -> each.getKey() < 0 || released.contains(each.getValue().number));
        released.clear();
    }

    /** Returns null unless the message at this position is in doubt. */
    @Nullable
    InDoubt at(long position) {
        return byPosition.get(position);
    }

    @Override
    public Set<Long> positions() {
        return byPosition.keySet();
    }

    boolean isEmpty() {
        return byPosition.isEmpty();
    }

    long lastNumber() {
        return lastNumber;
    }
}
