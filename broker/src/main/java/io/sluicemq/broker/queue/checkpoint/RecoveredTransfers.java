package io.sluicemq.broker.queue.checkpoint;

import io.sluicemq.broker.journal.LinkRecord;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** Collects a queue's in-doubt messages during recovery: those that were numbered and neither removed nor released. */
public final class RecoveredTransfers {

    public record InDoubt(String link, String peerNode, long number) {}

    private Map<Long, InDoubt> byPosition = new HashMap<>();
    private final Set<Long> released = new HashSet<>();
    private long lastNumber;

    void apply(LinkRecord.Transfers record) {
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

    void onRemoved(long position) {
        byPosition.remove(position);
    }

    /** Follows compaction; {@code finalPosition} is negative for a removed message. */
    void finish(LongUnaryOperator finalPosition) {
        Map<Long, InDoubt> replayed = byPosition;
        byPosition = new HashMap<>();
        replayed.forEach((position, transfer) -> put(finalPosition.applyAsLong(position), transfer));
        byPosition.entrySet().removeIf(each -> each.getKey() < 0 || released.contains(each.getValue().number));
        released.clear();
    }

    /** Returns null unless the message at this position is in doubt. */
    public @Nullable InDoubt at(long position) {
        return byPosition.get(position);
    }

    Set<Long> positions() {
        return byPosition.keySet();
    }

    public boolean isEmpty() {
        return byPosition.isEmpty();
    }

    public long lastNumber() {
        return lastNumber;
    }
}
