package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.OrdinaryStore;
import io.sluicemq.broker.queue.QueueParts;
import io.sluicemq.broker.queue.QueueStorage;
import io.sluicemq.broker.queue.enqueue.LastValueIndex;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.queue.pending.QueueStore;
import io.sluicemq.broker.resource.container.RetainedTopics;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The queue of retained messages: a last-value queue whose index is sorted by topic. */
@LoopOwned
public final class RetainedStore extends OrdinaryStore {
    public static final QueueStorage STORAGE = new QueueStorage() {
        @Override
        public QueueStore newStore(QueueParts parts) {
            return new RetainedStore(parts);
        }

        @Override
        public LastValueIndex newLastValueIndex(QueueParts parts) {
            return new RetainedTopicIndex(parts, new TreeMap<>());
        }
    };

    private final QueueState queue;
    private final RetainedTopicIndex topics;

    private RetainedStore(QueueParts parts) {
        super(parts);
        this.queue = parts.state();
        this.topics = (RetainedTopicIndex) Objects.requireNonNull(parts.lastValues());
    }

    RetainedTopicIndex topics() {
        return topics;
    }

    @Override
    public RetainedTopics retained() {
        return topics;
    }

    @Override
    public @Nullable BrokerError rejection(Message message) {
        return message.scope() == AddressScope.RETAINED
                ? null
                : new BrokerError.NotAllowed(BrokerError.Kind.QUEUE, queue.name(), queue.account().virtualHost(),
                        "only an MQTT publish can retain a message");
    }
}
