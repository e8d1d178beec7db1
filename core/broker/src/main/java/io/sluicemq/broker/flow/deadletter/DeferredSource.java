package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.settings.DeferralQueue;
import java.util.List;

/** Routes a message of a {@link DeferralQueue} unchanged to the address to which it was sent. */
record DeferredSource(DeadLetterRouter router, DeadLetterPublisher publisher) implements SourceKind {

    @Override
    public void route(Reroute reroute) {
        Message message = reroute.source().message();
        router.route(reroute.withCopy(message.forwarded(message.path(), message.deaths())
                .publisherId(message.publisherId()).scope(DeferralQueue.scopeOf(reroute.queue().name()))));
    }

    @Override
    public void onRouted(Reroute reroute, List<QueueProxy> targets) {
        if (targets.isEmpty()) {
            publisher.record(reroute.source(), this, reroute.copy());
            publisher.drop(reroute.source());
        } else {
            router.submit(reroute, targets);
        }
    }

    @Override
    public void onMatchingLimit(Reroute reroute) {
        router.hold(reroute, DeadLetterRouter.MATCHING_LIMIT);
    }

    @Override
    public CapacityAccount deferredIn(Queue source) {
        return source.account();
    }
}
