package io.sluicemq.broker.queue.context;

import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.entry.QueueEntryOwner;

/** The queue as its parts see it: its state and the broker's services, but none of its other parts. */
public interface QueueContext extends QueueEntryOwner {

    /** Returns the identity of the owning connection, or null. */
    Object owner();

    /** Returns the account in which publishers reserve capacity before they enqueue. */
    CapacityAccount account();

    /** Returns whether deliveries are paused by an operator or because too many redeliveries are delayed. */
    boolean isPaused();

    boolean isRemoved();

    /** Returns whether it holds messages for a prepared XA branch. */
    boolean hasPrepared();

    /** Deletes the queue, dropping its messages and cancelling its consumers, once its dead letters are safe. */
    void remove();

    QueueJournal journal();

    DeadLetterSink deadLetters();

    QueueMemoryAccounting memory();

    QueueMetricsRecorder metrics();

    WorkScheduler matching();

    /** Tells the links to other brokers, if any, that the ready messages or the consumers' capacity may have changed. */
    void onDemandChanged();

    /** Tells the links to other brokers, if any, that an entry was assigned to its consumer. */
    void onDispatched(QueueEntry entry);

    /** Tells the last-value index, if any, of a message that is requeued or is appended without its content. */
    void onReady(int level, long sequence);
}
