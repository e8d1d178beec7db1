package io.sluicemq.broker.queue;

import io.sluicemq.broker.queue.dispatch.ConsumerTimeoutMonitor;
import io.sluicemq.broker.queue.dispatch.Dispatcher;
import io.sluicemq.broker.queue.enqueue.EnqueueHandler;
import io.sluicemq.broker.queue.enqueue.LastValueIndex;
import io.sluicemq.broker.queue.enqueue.OverflowPolicyHandler;
import io.sluicemq.broker.queue.expiry.ExpiryScheduler;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.QueueState;
import org.jspecify.annotations.Nullable;

/** The parts of a queue on which a feature builds a store or an observer. */
public final class QueueParts {
    private final QueueCoordinator queue;

    QueueParts(QueueCoordinator queue) {
        this.queue = queue;
    }

    QueueCoordinator coordinator() {
        return queue;
    }

    public QueueState state() {
        return queue;
    }

    public QueuePager pager() {
        return queue.pager();
    }

    public Dispatcher dispatcher() {
        return queue.dispatcher();
    }

    /** Returns null unless the queue is a last-value queue. */
    public @Nullable LastValueIndex lastValues() {
        return queue.lastValues();
    }

    public EnqueueHandler enqueue() {
        return queue.enqueueHandler();
    }

    public OverflowPolicyHandler overflow() {
        return queue.overflow();
    }

    public ExpiryScheduler expiry() {
        return queue.expiry();
    }

    public ConsumerTimeoutMonitor consumerTimeouts() {
        return queue.consumerTimeouts();
    }
}
