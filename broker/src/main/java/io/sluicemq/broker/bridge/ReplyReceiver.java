package io.sluicemq.broker.bridge;

import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.bridge.InboundStream;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.RoutingResult;

/**
 * Publishes a peer's replies. All requesters share one link, so no reply waits for another: the replies to a full
 * queue are parked up to a limit, and then dropped and counted like those whose requester is gone.
 */
@LoopOwned
record ReplyReceiver(BridgeSession session) implements InboundStream {

    private static final long MAX_PARKED_BYTES = 4 << 20;

    @Override
    public void publish(Message message, long number, Completion completion, Producer producer) {
        // Any other name or routing key would let the peer reach queues that the link does not include.
        if (!session.producers().isReply(message) || exceedsParkingLimit(message, producer)) {
            countDrop();
            return;
        }
        Completion enqueued = Completion.of(session.loop(), error -> {
            if (error != null) {
                countDrop();
            }
        });
        if (session.producers().publish(message, enqueued, producer).queueCount() == 0) {
            countDrop();
        }
        enqueued.seal();
    }

    private boolean exceedsParkingLimit(Message message, Producer producer) {
        return producer.parkedBytes() > MAX_PARKED_BYTES
                && session.producers().route(message) instanceof RoutingResult route
                && session.producers().admission().mustFollow(producer, route.targets());
    }

    private void countDrop() {
        session.context().counters.increment(Counter.DROPPED_REPLIES);
    }
}
