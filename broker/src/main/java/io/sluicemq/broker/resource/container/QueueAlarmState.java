package io.sluicemq.broker.resource.container;

import io.sluicemq.base.SnapshotRef;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Whether a memory alarm blocks a queue's producers, and the state of its dead letters. The queue's loop writes it, and
 * any loop may read it.
 */
public final class QueueAlarmState {

    private record State(boolean exceedsShare, boolean congested, List<DeadLetterWait> waits) {}

    private static final State CLEAR = new State(false, false, List.of());

    private final SnapshotRef<State> state = new SnapshotRef<>(CLEAR);

    /** Returns whether the queue exceeds its share of memory during an alarm. */
    public boolean blocksProducers() {
        return state.get().exceedsShare;
    }

    public void blocksProducers(boolean exceedsShare) {
        state.publish(new State(exceedsShare, isCongested(), waits()));
    }

    /** Returns whether the queue has so many pending dead letters that those of other queues must wait. */
    public boolean isCongested() {
        return state.get().congested;
    }

    public void congested(boolean congested) {
        state.publish(new State(blocksProducers(), congested, waits()));
    }

    /** Returns the queue's edges in the wait graph. Its dead letters can wait for several queues at once. */
    public List<DeadLetterWait> waits() {
        return state.get().waits;
    }

    /** Returns null unless the queue's next dead letter waits for a share or for congestion. */
    public @Nullable DeadLetterWait growthWait() {
        for (DeadLetterWait wait : waits()) {
            if (wait.cause().limitsGrowth()) {
                return wait;
            }
        }
        return null;
    }

    public void addWaits(List<DeadLetterWait> added) {
        publish(Stream.concat(waits().stream(), added.stream()));
    }

    public void endWaits(DeadLetterWait.Waiter waiter) {
        if (!waits().isEmpty()) {
            publish(waits().stream().filter(each -> each.waiter() != waiter));
        }
    }

    private void publish(Stream<DeadLetterWait> waits) {
        state.publish(new State(blocksProducers(), isCongested(), waits.toList()));
    }
}
