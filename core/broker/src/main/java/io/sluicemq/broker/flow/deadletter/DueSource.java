package io.sluicemq.broker.flow.deadletter;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Passes on a message that has left a delay queue or an overdue queue. It enters an overdue queue instead of a full
 * target, so that it delays no message for another one. A cycle through a delayed exchange is a retry loop.
 */
record DueSource(DueMessages messages, DeadLetterRouter router, DeadLetterPublisher publisher) implements SourceKind {

    @Override
    public void route(Reroute reroute) {
        Queue queue = reroute.queue();
        if (queue.isRemoved()) {
            publisher.drop(reroute.source());
            return;
        }
        long nowMillis = queue.loop().currentTimeMillis();
        Reroute due = reroute.withCopy(DueMessages.copyOf(reroute.source(), nowMillis));
        if (queue.options().deadLetterRoutingKey() instanceof String target) {
            router.routeTo(due, target);
        } else if (due.copy().notBeforeMillis() > nowMillis) {
            router.routeTo(due, queue.name());
        } else {
            router.routeDue(due, requireNonNull(queue.options().deadLetterExchange()));
        }
    }

    @Override
    public void onRouted(Reroute reroute, List<QueueProxy> targets) {
        SourceMessage source = reroute.source();
        if (targets.isEmpty()) {
            publisher.record(source, this, reroute.copy());
            publisher.dropUnrouted(source, reroute.copy());
        } else if (!source.bypassesFullTargets()) {
            router.submit(reroute, targets);
        } else if (messages.limitQueueFor(source, reroute.copy(), targets) instanceof QueueSpec spec) {
            if (messages.overdueQueues().openOverdueQueue(source.queue(), spec) instanceof QueueProxy overdue) {
                router.submit(reroute.withCopy(DueMessages.unrouted(source.message())), List.of(overdue));
            } else {
                onNoOverdueQueue(reroute, targets);
            }
        } else if (messages.bypassFullTargets(source, reroute.copy(), targets) instanceof List<QueueProxy> open) {
            router.submit(reroute, open);
        } else {
            onNoOverdueQueue(reroute, targets);
        }
    }

    private void onNoOverdueQueue(Reroute reroute, List<QueueProxy> targets) {
        if (messages.overdueQueues().isPostponed()) {
            router.keep(reroute.source(), reroute.table());
        } else {
            router.submit(reroute.withSource(reroute.source().waitingForFullTargets()), targets);
        }
    }

    @Override
    public void onMatchingLimit(Reroute reroute) {
        Queue queue = reroute.queue();
        router.logHeld(queue, DeadLetterRouter.MATCHING_LIMIT + ", so a due message is scheduled again");
        router.routeTo(reroute.withCopy(DueMessages.postponed(reroute.source(), queue.loop().currentTimeMillis())),
                queue.name());
    }

    @Override
    public @Nullable CapacityAccount deferredIn(Queue source) {
        return source.kind().disposal() == QueueKind.Disposal.ENQUEUE ? source.account() : null;
    }

    @Override
    public DueGrowth sharedGrowth(Reroute reroute, QueueProxy[] targets) {
        return new DueGrowth(messages.host(), reroute.source(), reroute.copy(), targets);
    }
}
