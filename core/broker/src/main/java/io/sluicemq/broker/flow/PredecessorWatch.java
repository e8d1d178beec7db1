package io.sluicemq.broker.flow;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Tells requests what their predecessors wait for, whenever that may have changed. A request that frees capacity would
 * deadlock behind a predecessor that waits for this capacity, and must keep its place behind any other.
 */
@LoopOwned
final class PredecessorWatch {

    private final Loop loop;
    private final Set<AdmissionRequest> watching = new LinkedHashSet<>(2);
    private boolean scheduled;

    PredecessorWatch(Loop loop) {
        this.loop = loop;
    }

    /** The request is watched until it has no predecessor. */
    void add(AdmissionRequest request) {
        watching.add(request);
        onLineChanged();
    }

    /** Reports in a later task, because the caller is in the middle of changing the line. */
    void onLineChanged() {
        if (!scheduled && !watching.isEmpty()) {
            scheduled = true;
            loop.execute(this::report);
        }
    }

    private void report() {
        scheduled = false;
        for (AdmissionRequest request : List.copyOf(watching)) {
            if (request.run() instanceof ProducerWaitQueue.Run run && run.hasPredecessor(request)) {
                UnmetCondition cause = run.cause();
                request.onPredecessorWaits(cause.condition(), cause.account());
            } else {
                watching.remove(request);
            }
        }
    }
}
