package io.sluicemq.broker.queue;

import io.sluicemq.broker.queue.context.DeadLetterSink;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.context.QueueServices;
import io.sluicemq.broker.queue.slowconsumer.SlowConsumerListener;

/** A queue's virtual host on the queue's loop. All methods but {@link #onRemoved} may be called on any loop. */
public interface QueueHost {

    QueueServices services();

    SlowConsumerListener slowConsumerListener();

    /** Called once, while the queue is being constructed. */
    QueueJournal journalFor(Queue queue);

    /** Called once, while the queue is being constructed. */
    DeadLetterSink deadLettersFor(Queue queue);

    /** Removes a deleted queue from the topology. */
    void onRemoved(Queue queue);
}
