package io.sluicemq.broker.resource.container;

import io.sluicemq.base.SnapshotRef;
import org.jspecify.annotations.Nullable;

/**
 * Whether a memory alarm blocks a queue's producers, and the state of its dead letters. The queue's loop writes it, and
 * any loop may read it.
 */
public final class QueueAlarmState {

    private record State(boolean exceedsShare, boolean congested, @Nullable DeadLetterWait deadLetterWait) {}

    private static final State CLEAR = new State(false, false, null);

    private final SnapshotRef<State> state = new SnapshotRef<>(CLEAR);

    /** Returns whether the queue exceeds its share of memory during an alarm. */
    public boolean blocksProducers() {
        return state.get().exceedsShare;
    }

    public void blocksProducers(boolean exceedsShare) {
        state.publish(new State(exceedsShare, isCongested(), deadLetterWait()));
    }

    /** Returns whether the queue has so many pending dead letters that those of other queues must wait. */
    public boolean isCongested() {
        return state.get().congested;
    }

    public void congested(boolean congested) {
        state.publish(new State(blocksProducers(), congested, deadLetterWait()));
    }

    /** Returns null unless the queue's next dead letter waits for another queue. */
    public @Nullable DeadLetterWait deadLetterWait() {
        return state.get().deadLetterWait;
    }

    public void deadLetterWait(@Nullable DeadLetterWait wait) {
        if (wait != deadLetterWait()) {
            state.publish(new State(blocksProducers(), isCongested(), wait));
        }
    }
}
