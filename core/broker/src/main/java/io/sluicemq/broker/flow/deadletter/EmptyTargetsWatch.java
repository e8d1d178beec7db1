package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes a full exchange or topic give way to a dead letter once its targets are empty. The edges of its wait lead only to
 * the targets, but other queues can fill such an address, and may wait for the source. Owned by the source's loop.
 */
@LoopOwned
final class EmptyTargetsWatch implements RouteRetries.Retry {

    /** @param route what the waits assume to follow the delay queue; null above the matching work limit */
    private record DueRoute(Queue delayQueue, @Nullable RoutingResult route) {

        boolean differsFrom(@Nullable RoutingResult current) {
            if (route == null || current == null) {
                return (route == null) != (current == null);
            }
            // The maps of a route compare their values by identity.
            return !Set.of(route.targets()).equals(Set.of(current.targets()))
                    || !new HashMap<>(route.filters()).equals(new HashMap<>(current.filters()));
        }
    }

    private final Queue source;
    private final DeadLetterRequest request;
    private final DeadLetterRouter router;
    private final CapacityAccount full;
    private final List<DueRoute> dueRoutes = new ArrayList<>(0);

    private List<QueueProxy> targets = List.of();
    private Iterator<QueueProxy> remaining = targets.iterator();
    private Runnable cancellation = () -> {};
    private boolean cancelled;

    EmptyTargetsWatch(Queue source, DeadLetterRequest request, DeadLetterRouter router, CapacityAccount full) {
        this.source = source;
        this.request = request;
        this.router = router;
        this.full = full;
    }

    /** Waits for each target in turn. The test runs on the target's loop, after earlier dead letters. */
    void await(List<QueueProxy> queues) {
        targets = queues;
        remaining = queues.iterator();
        request.waits().awaitAddress(full, queues, request.mayPass(full, queues));
        awaitNext();
    }

    private void awaitNext() {
        if (remaining.hasNext()) {
            QueueProxy target = remaining.next();
            Runnable listener = () -> target.queue().loop().send(source.loop(), () -> onEmpty(target));
            cancellation = () -> target.run(source.loop(), () -> target.queue().cancelWhenEmpty(listener));
            target.run(source.loop(), () -> {
                if (target.queue().store().chargesMulticastAddress()) {
                    target.queue().whenEmpty(listener);
                } else {
                    target.queue().loop().execute(listener); // a stream never becomes empty
                }
            });
        } else if (request.mayPass(full, targets)) {
            request.waits().pass(full);
        }
    }

    private void onEmpty(QueueProxy target) {
        if (cancelled) {
            return;
        }
        if (target.queue().kind().disposal() != QueueKind.Disposal.ROUTE) {
            awaitNext();
            return;
        }
        // The messages of a delay queue still count against the address in the queues that they have entered.
        router.watchRoutes(this);
        RoutingResult route = router.routeAsDue(source, target.queue(), request.message());
        dueRoutes.add(new DueRoute(target.queue(), route));
        if (route != null) {
            MessageProperties properties = new MessageProperties(DueMessages.unrouted(request.message()));
            SlicedEvaluation evaluation = new SlicedEvaluation(properties, route.selectors());
            cancellation = evaluation::cancel;
            router.selectAsDue(target.queue(), route, properties, evaluation, later -> await(
                    Stream.concat(targets.stream().filter(each -> !each.equals(target)), later.stream()).toList()));
        }
    }

    /**
     * A delay queue routes a message when it is due, so the queues after it may have changed. Other changes must not
     * restart the wait, or clients that often change their bindings would starve it.
     */
    @Override
    public void routeAgain() {
        if (dueRoutes.stream()
                .anyMatch(each -> each.differsFrom(router.routeAsDue(source, each.delayQueue, request.message())))) {
            request.onAwaitCapacity(full);
        }
    }

    void cancel() {
        cancelled = true;
        router.unwatchRoutes(this);
        cancellation.run();
    }
}
