package io.sluicemq.broker.resource.container;

import io.sluicemq.base.SnapshotRef;
import org.jspecify.annotations.Nullable;

/** Whether a memory alarm blocks a queue's producers. The queue's loop writes it, and any loop may read it. */
public final class QueueAlarmState {

    private record State(boolean exceedsShare, @Nullable QueueAlarmState deadLetterTarget) {}

    private static final State CLEAR = new State(false, null);

    private final SnapshotRef<State> state = new SnapshotRef<>(CLEAR);

    public boolean exceedsShare() {
        return state.get().exceedsShare;
    }

    public void exceedsShare(boolean exceeds) {
        state.publish(new State(exceeds, state.get().deadLetterTarget));
    }

    /** Also blocks this queue's producers while {@code target} exceeds its share; null removes that dependency. */
    public void deadLetterTarget(@Nullable QueueAlarmState target) {
        state.publish(new State(exceedsShare(), target));
    }

    public boolean blocksProducers() {
        State now = state.get();
        return now.exceedsShare || (now.deadLetterTarget != null && now.deadLetterTarget.exceedsShare());
    }
}
