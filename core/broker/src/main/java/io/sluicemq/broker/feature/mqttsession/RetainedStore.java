package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.OrdinaryStore;
import io.sluicemq.broker.queue.QueueCoordinator;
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
        public QueueStore newStore(QueueCoordinator queue) {
            return new RetainedStore(queue);
        }

        @Override
        public LastValueIndex newLastValueIndex(QueueCoordinator queue) {
            return new RetainedTopicIndex(queue, new TreeMap<>());
        }
    };

    private final RetainedTopicIndex topics;

    private RetainedStore(QueueCoordinator queue) {
        super(queue);
        this.topics = (RetainedTopicIndex) Objects.requireNonNull(queue.lastValues());
    }

    RetainedTopicIndex topics() {
        return topics;
    }

    @Override
    public PublisherCharges publisherCharges() {
        return topics;
    }
}
