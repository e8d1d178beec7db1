package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Settles deliveries that never reach the client in a later loop iteration. Settling them immediately could re-enter a
 * queue that is dispatching and recurse without bound. Owned by the connection's event loop.
 */
@LoopOwned
public final class DeferredSettlementQueue {

    private record PendingSettlement(Delivery delivery, Outcome outcome, @Nullable Completion completion) {}

    private final Loop loop;
    private final Runnable onDrained;
    private final Runnable settle = this::settle;
    private List<PendingSettlement> pending = new ArrayList<>(0);

    /** Creates a queue that runs {@code onDrained} each time it becomes empty. */
    public DeferredSettlementQueue(Loop loop, Runnable onDrained) {
        this.loop = loop;
        this.onDrained = onDrained;
    }

    public boolean isEmpty() {
        return pending.isEmpty();
    }

    public void add(Delivery delivery, Outcome outcome, @Nullable Completion completion) {
        if (pending.isEmpty()) {
            loop.execute(settle);
        }
        pending.add(new PendingSettlement(delivery, outcome, completion));
    }

    private void settle() {
        List<PendingSettlement> batch = pending;
        pending = new ArrayList<>(0);
        for (PendingSettlement each : batch) {
            each.delivery.settle(each.outcome, each.completion);
        }
        if (pending.isEmpty()) {
            onDrained.run();
        }
    }
}
