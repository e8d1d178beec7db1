package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One dead letter's waits for full addresses, as edges of the wait graph, and the addresses that have given way to it.
 * Owned by the loop of the source queue.
 *
 * <p>The edges lead to the targets, but other queues can fill an exchange or a topic, and may wait for the source. Such an
 * address therefore also gives way once the targets are empty, so that the dead letter depends on no other queue.
 */
@LoopOwned
final class AddressWaits implements DeadLetterWait.Waiter, CapacityOverdraft, RouteRetries.Retry {

    /** The dead letter that waits. */
    interface Request {
        /** Returns whether the account may give way to the dead letter if it has these targets. */
        boolean mayPass(CapacityAccount full, List<QueueProxy> targets);

        /** Tests the admission again, because the address has given way. */
        void resume();
    }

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
    private final Message deadLetter;
    private final DeadLetterRouter router;
    private final Request request;
    /** Kept until admission, because the dead letter reserves all its accounts again after each wait. */
    private final List<CapacityAccount> passed = new ArrayList<>(0);
    private List<DeadLetterWait> waits = List.of();
    /** The queues that the dead letter enters first, which may be delay queues. */
    private List<QueueProxy> directTargets = List.of();
    private final List<DueRoute> dueRoutes = new ArrayList<>(0);
    private @Nullable CapacityAccount awaited;
    private @Nullable EmptyTargetsWatch watch;

    AddressWaits(Queue source, Message deadLetter, DeadLetterRouter router, Request request) {
        this.source = source;
        this.deadLetter = deadLetter;
        this.router = router;
        this.request = request;
    }

    void begin(CapacityAccount full, List<QueueProxy> targets) {
        directTargets = targets;
        dueRoutes.clear();
        awaitTargets(full, targets);
    }

    /**
     * A delay queue routes a message when it is due, so the queues after it may have changed. Other changes must not
     * restart the wait, or clients that often change their bindings would starve it.
     */
    @Override
    public void routeAgain() {
        if (awaited instanceof CapacityAccount full && dueRoutes.stream()
                .anyMatch(each -> each.differsFrom(router.routeAsDue(source, each.delayQueue, deadLetter)))) {
            begin(full, directTargets);
        }
    }

    private void awaitTargets(CapacityAccount full, List<QueueProxy> targets) {
        stopAwaitingTargets();
        awaited = full;
        boolean mayGiveWay = request.mayPass(full, targets);
        waits = targets.stream().map(QueueProxy::queue)
                .filter(each -> full.kind() != CapacityAccount.Kind.QUEUE || each.account() == full)
                .map(each -> new DeadLetterWait(this, each, Cause.ADDRESS_LIMIT, mayGiveWay)).toList();
        source.alarm().addWaits(waits);
        if (waits.stream().anyMatch(each -> each.closesCycle(source))) {
            onCycleClosed();
        }
        // A deferred message is a producer's, for which the limit holds.
        if (full.kind().isMulticast() && !source.kind().disposal().passesOn()) {
            watch = new EmptyTargetsWatch(full, targets);
            watch.awaitNext();
        }
    }

    void end() {
        awaited = null;
        router.unwatchRoutes(this);
        stopAwaitingTargets();
    }

    private void stopAwaitingTargets() {
        source.alarm().endWaits(this);
        if (watch != null) {
            watch.cancel();
            watch = null;
        }
    }

    @Override
    public void onCycleClosed() {
        source.loop().execute(() -> {
            if (awaited instanceof CapacityAccount full && waits.stream().anyMatch(each -> each.tryPass(source))) {
                pass(full);
            }
        });
    }

    private void pass(CapacityAccount full) {
        passed.add(full);
        request.resume();
    }

    @Override
    public boolean mayOverdraw(CapacityAccount full) {
        return passed.contains(full);
    }

    @Override
    public void onOverdrawn(CapacityAccount account) {}

    /** Waits for each target in turn to become empty. The test runs on the target's loop, after earlier dead letters. */
    private final class EmptyTargetsWatch {

        private final CapacityAccount full;
        private final List<QueueProxy> targets;
        private final ArrayDeque<QueueProxy> remaining;
        private Runnable cancellation = () -> {};

        EmptyTargetsWatch(CapacityAccount full, List<QueueProxy> targets) {
            this.full = full;
            this.targets = targets;
            this.remaining = new ArrayDeque<>(targets);
        }

        void awaitNext() {
            if (remaining.poll() instanceof QueueProxy target) {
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
                pass(full);
            }
        }

        private void onEmpty(QueueProxy target) {
            if (watch != this) {
                return;
            }
            if (target.queue().kind().disposal() != QueueKind.Disposal.ROUTE) {
                awaitNext();
                return;
            }
            // The messages of a delay queue still count against the address in the queues that they have entered.
            router.watchRoutes(AddressWaits.this);
            RoutingResult route = router.routeAsDue(source, target.queue(), deadLetter);
            dueRoutes.add(new DueRoute(target.queue(), route));
            if (route != null) {
                cancellation = router.selectAsDue(source, target.queue(), deadLetter, route, later -> awaitTargets(full,
                        Stream.concat(targets.stream().filter(each -> !each.equals(target)), later.stream()).toList()));
            }
        }

        void cancel() {
            cancellation.run();
        }
    }
}
