package io.sluicemq.broker.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.bridge.InboundStream;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.CountFormat;
import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Publishes a peer's replies. All requesters share one link, so no reply waits for another: those in transit to a full
 * queue are parked here, and the sender holds back the rest. A reply whose requester is gone is dropped and counted.
 */
@LoopOwned
final class ReplyReceiver implements InboundStream {

    /** Four times the bytes in transit. A further parked reply keeps its credit, which eventually blocks the link. */
    private static final long MAX_PARKED_BYTES = 16 << 20;

    private final BridgeSession session;

    /** The number of parked replies, by {@link BridgeQueueSpec#replyTopic}. */
    private final Map<String, Integer> parked = new LinkedHashMap<>();

    private Runnable onChanged = () -> {};

    ReplyReceiver(BridgeSession session) {
        this.session = session;
    }

    @Override
    public void isolateTopics(int maxInTransit, Runnable listener) {
        onChanged = listener;
    }

    @Override
    public List<String> heldTopics() {
        return List.copyOf(parked.keySet());
    }

    @Override
    public String describeHeldTopics() {
        return parked.isEmpty() ? "" : "replies wait for " + CountFormat.format(parked.size(), "full reply queue");
    }

    @Override
    public void publish(Message message, long number, Completion completion, Producer producer) {
        // Any other name or routing key would let the peer reach queues that the link does not include.
        if (!session.producers().isReply(message)) {
            countDrop();
            return;
        }
        Reply reply = new Reply();
        long parkedBefore = producer.parkedMessages();
        if (session.producers().publish(message, reply, producer).queueCount() == 0) {
            countDrop();
        } else if (producer.parkedMessages() > parkedBefore) {
            reply.topic = BridgeQueueSpec.replyTopic(message);
            if (parked.merge(reply.topic, 1, Integer::sum) == 1) {
                onChanged.run();
            }
            if (producer.parkedBytes() > MAX_PARKED_BYTES) {
                completion.addPending();
                reply.transfer = completion;
            }
        }
        reply.seal();
    }

    private final class Reply extends Completion {

        /** Null unless the reply was parked. */
        private @Nullable String topic;
        private @Nullable Completion transfer;

        Reply() {
            super(session.loop());
        }

        @Override
        protected void complete(@Nullable BrokerError error) {
            if (error != null) {
                countDrop();
            }
            if (topic != null && parked.computeIfPresent(topic, (_, count) -> count == 1 ? null : count - 1) == null) {
                onChanged.run();
            }
            if (transfer != null) {
                transfer.succeed(session.loop());
            }
        }
    }

    private void countDrop() {
        session.context().counters.increment(Counter.DROPPED_REPLIES);
    }
}
