package io.sluicemq.broker.queue;

import io.sluicemq.base.Quota;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.history.TrafficSeries;
import io.sluicemq.broker.queue.context.DeadLetterSink;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.context.QueueMemoryAccounting;
import io.sluicemq.broker.queue.context.QueueMetricsRecorder;
import io.sluicemq.broker.queue.slowconsumer.SlowConsumerListener;

/** The services that a queue needs from the broker. Called on the queue's loop. */
public interface QueueBrokerServices extends QueueMemoryAccounting, QueueMetricsRecorder, SlowConsumerListener {

    /** Called once, on any loop, while the queue is being constructed. */
    QueueJournal journalFor(Queue queue);

    /** Called once, on any loop, while the queue is being constructed. */
    DeadLetterSink deadLettersFor(Queue queue);

    /** Schedules the selector evaluations on the queue's loop. */
    WorkScheduler matching();

    /** The broker-wide memory for definitions, in bytes. May be called on any loop. */
    Quota topologyMemory();

    /** Called for the first change of a queue's message counts after each history sample. */
    void onTrafficChanged(TrafficSeries series);

    /** Removes a deleted queue from the topology. */
    void onRemoved(Queue queue);
}
