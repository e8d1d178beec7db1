package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.OrdinaryStore;
import io.sluicemq.broker.queue.QueueParts;
import io.sluicemq.broker.queue.QueueStorage;
import io.sluicemq.broker.queue.enqueue.LastValueIndex;
import io.sluicemq.broker.queue.pending.QueueStore;
import io.sluicemq.broker.resource.container.PublisherCharges;
import java.util.Objects;
import java.util.TreeMap;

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

    private final RetainedTopicIndex topics;

    private RetainedStore(QueueParts parts) {
        super(parts);
        this.topics = (RetainedTopicIndex) Objects.requireNonNull(parts.lastValues());
    }

    RetainedTopicIndex topics() {
        return topics;
    }

    @Override
    public PublisherCharges publisherCharges() {
        return topics;
    }
}
