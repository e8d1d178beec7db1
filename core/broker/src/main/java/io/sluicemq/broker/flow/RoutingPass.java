package io.sluicemq.broker.flow;

import io.sluicemq.base.Job;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.ProducerWaitQueue.Run;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;

/**
 * Gives the waiting requests of one producer their new routes, oldest first, and lines them up under their new keys. Owned
 * by the producer's loop.
 *
 * <p>Invariant: a request that the pass has not reached is not admitted, and neither is a new one. Any earlier request may
 * be about to gain one of its queues.
 */
@LoopOwned
final class RoutingPass implements Job {

    /** A run, with the sequence number that its first request had when it was added. */
    private record Position(Run run, int sequence) {}

    private final AdmissionController admission;
    private final ProducerWaitQueue queue;
    private final RouteChanges changes;
    private final PriorityQueue<Position> remaining =
            new PriorityQueue<>((one, other) -> one.sequence - other.sequence);
    private final Map<Object, ArrayDeque<Run>> order = new MixedKeyMap<>();
    private boolean started;
    private boolean inStep;
    private boolean routing;

    RoutingPass(AdmissionController admission, ProducerWaitQueue queue, RouteChanges changes) {
        this.admission = admission;
        this.queue = queue;
        this.changes = changes;
    }

    void add(Run run) {
        if (run.first() instanceof AdmissionRequest first) {
            remaining.add(new Position(run, first.sequence()));
        }
    }

    @Override
    public boolean step() {
        if (!started) {
            started = true;
            // A request that has reserved its capacity is as good as stored, so it keeps its route and stays first.
            remaining.stream().map(each -> each.run.first()).filter(Objects::nonNull).filter(each -> !each.isWaiting())
                    .toList()
                    .forEach(each -> admission.lineUpAgain(each, order, false));
        }
        Position next = remaining.peek();
        if (next == null) {
            queue.endPass(order);
            admission.checkRoutes(queue);
            return false;
        }
        if (next.run.first() instanceof AdmissionRequest first && first.sequence() == next.sequence) {
            route(first);
        } else {
            add(remaining.remove().run);
        }
        return !routing;
    }

    private void route(AdmissionRequest request) {
        if (!request.isWaiting() || !request.hasOutdatedRoute(changes)) {
            admission.lineUpAgain(request, order, false);
            return;
        }
        QueueProxy[] before = request.targets();
        admission.awaitRoute(request);
        routing = true;
        inStep = true;
        request.routeAgain(() -> {
            routing = false;
            if (request.run() != null) {
                admission.lineUpAgain(request, order, !Arrays.equals(before, request.targets()));
            }
            if (!inStep) {
                admission.jobs().run(this); // at once, while the content of its successors is in memory
            }
        });
        inStep = false;
    }
}
