package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One queue's dead letters that cannot be submitted for admission yet. An undeliverable one is retried when the routes
 * or address settings change. One whose target is at its length limit delays those behind it until the target reports
 * capacity. They are stored messages that still count against their queue, and no part of a line (decision 0505).
 */
@LoopOwned
final class HeldDeadLetters implements RouteRetries.Retry {

    /** Bounds the work after each topology change. Further dead letters stay in the queue's backlog. */
    static final int MAX_MESSAGES = 256;

    private final Queue queue;
    private final RoutingView host;
    private final LoopTasks tasks;
    private final LoopMemoryTracker memory;
    private final DeadLetterRouter router;
    private final RouteRetries retries;
    private final LengthPromises promises;
    private final ArrayDeque<SourceMessage> undeliverable = new ArrayDeque<>();
    private final ArrayDeque<SourceMessage> waiting = new ArrayDeque<>();
    /** The table with which the undeliverable messages were routed; null to force a retry. */
    private @Nullable RoutingTable<QueueProxy> table;

    private long bytes;
    /** Why the latest dead letter was held. */
    private @Nullable String cause;
    /** The evaluations and requests for promises that the first message waits for. */
    private int pendingSteps;
    private boolean draining;
    private boolean closed;

    HeldDeadLetters(
            Queue queue, RoutingView host, RoutingTable<QueueProxy> table, LoopTasks tasks, LoopMemoryTracker memory,
            DeadLetterRouter router, RouteRetries retries) {
        this.queue = queue;
        this.host = host;
        this.table = table;
        this.tasks = tasks;
        this.memory = memory;
        this.router = router;
        this.retries = retries;
        this.promises = new LengthPromises(queue, this::drain);
    }

    int size() {
        return undeliverable.size() + waiting.size();
    }

    long blockedBytes() {
        return bytes;
    }

    /** Returns null unless a dead letter waits for a route or for a length limit. */
    @Nullable
    String cause() {
        return promises.isWaiting() || !undeliverable.isEmpty() ? cause : null;
    }

    void onHeld(String latest) {
        cause = latest;
        router.logHeld(queue, latest);
    }

    void add(SourceMessage source) {
        waiting.addLast(charge(source, 1));
        drain();
    }

    /** Takes back the message that has just left, because its targets must not grow. */
    void putBack(SourceMessage source) {
        waiting.addFirst(charge(source, 1));
    }

    void addUndeliverable(SourceMessage source) {
        undeliverable.addLast(charge(source, 1));
        if (table != host.table()) {
            scheduleRetry(); // the change may precede this queue's registration for notifications
        }
    }

    private SourceMessage charge(SourceMessage source, long sign) {
        long delta = sign * (source.message().memoryBytes() + source.rejection().annotationBytes());
        bytes += delta;
        memory.adjust(delta);
        return source;
    }

    void scheduleRetry() {
        table = null;
        retries.schedule(this);
    }

    @Override
    public void routeAgain() {
        drain();
    }

    /** Publishes as many messages as possible. */
    void drain() {
        if (draining || closed) {
            return;
        }
        draining = true;
        int before = size();
        try {
            while (pendingSteps == 0 && !router.isPaused(queue) && hasNext()) {
                router.publish(charge(waiting.removeFirst(), -1));
            }
        } finally {
            draining = false;
        }
        if (size() < before) {
            tasks.loop().atIterationEnd(queue::onDeadLettersUnblocked);
        }
        if (size() == 0) {
            closed = true;
            retries.cancel(this);
            router.onDrained(queue);
        }
    }

    private boolean hasNext() {
        if (table != host.table()) {
            table = host.table();
            promises.endWait();
            undeliverable.reversed().forEach(waiting::addFirst);
            undeliverable.clear();
        }
        return !promises.isWaiting() && !waiting.isEmpty();
    }

    /** Runs {@code submit} after the selectors of the targets have been evaluated. Later dead letters wait. */
    void evaluate(SourceMessage source, SlicedEvaluation evaluation, Runnable submit) {
        waiting.addFirst(charge(source, 1));
        pendingSteps++;
        evaluation.start(queue.jobs(), () -> submitFirst(submit));
    }

    private void submitFirst(Runnable submit) {
        charge(waiting.removeFirst(), -1);
        submit.run();
        tasks.loop().atIterationEnd(queue::onDeadLettersUnblocked);
        pendingSteps--;
        drain();
    }

    /** Runs {@code submit} if all targets promise capacity; otherwise publishes the source again when they may. */
    void promise(SourceMessage source, Message message, List<QueueProxy> targets, Runnable submit) {
        waiting.addFirst(charge(source, 1));
        pendingSteps++;
        promises.request(message, targets, !source.bypassesFullTargets(), () -> submitFirst(submit), full -> {
            if (source.bypassesFullTargets()) {
                waiting.addFirst(waiting.removeFirst().withFull(full));
            } else {
                onHeld("queue '" + full.queue().name() + "' is at its length limit");
            }
            pendingSteps--;
            drain();
        });
    }
}
