package io.sluicemq.broker.vhost;

import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.Quota;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.admission.AdmissionController;
import io.sluicemq.broker.deadletter.DeadLetterPublisher;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.SharedMessageState;
import io.sluicemq.broker.history.TrafficSeries;
import io.sluicemq.broker.journal.BridgeRecord;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.journal.XaRecord;
import io.sluicemq.broker.memory.UnsentMessageBudget;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueBrokerServices;
import io.sluicemq.broker.queue.context.DeadLetterSink;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.UnackedAllowance;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.slowconsumer.SlowConsumerEvent;
import io.sluicemq.store.CorruptJournalException;
import io.sluicemq.store.JournalReadCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Connects the queues of one virtual host on one loop to the journal, dead-lettering and statistics. */
@LoopOwned
public final class VirtualHostQueueServices implements QueueBrokerServices {

    private static final Logger LOG = LoggerFactory.getLogger(VirtualHostQueueServices.class);

    private final VirtualHost host;
    private final LoopContext context;
    private final LogRateLimiter skipLog = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10));
    private final DeadLetterPublisher deadLetters;
    private final List<Runnable> awaitingJournal = new ArrayList<>(0);
    private final Runnable capacityListener = this::onJournalCapacity;

    VirtualHostQueueServices(VirtualHost host, LoopContext context) {
        this.host = host;
        this.context = context;
        this.deadLetters = new DeadLetterPublisher(host, context, host::addRouteWatchers, host::createPoisonQueue);
    }

    /** Registers with the loop. Call on that loop or on the start-up thread, before the host is used. */
    public void open() {
        context.journalBackpressure.addCapacityListener(capacityListener);
    }

    /** Unregisters a deleted host once none of its work waits for the journal. */
    void close() {
        if (awaitingJournal.isEmpty() && !deadLetters.awaitsJournal()) {
            context.journalBackpressure.removeCapacityListener(capacityListener);
        } else {
            awaitingJournal.add(this::close);
        }
    }

    private void onJournalCapacity() {
        deadLetters.onJournalCapacity();
        awaitingJournal.forEach(context.loop::execute);
        awaitingJournal.clear();
        if (context == host.home()) {
            host.resumeChanges();
        }
    }

    void retryDeadLetters() {
        deadLetters.retryHeld();
    }

    public AdmissionController admission() {
        return deadLetters.admission();
    }

    @Override
    public void onTrafficChanged(TrafficSeries series) {
        context.metrics.history.onChanged(series);
    }

    @Override
    public void onRemoved(Queue queue) {
        if (queue.traffic() != null) {
            context.metrics.history.onRemoved(queue.traffic());
        }
        context.counters.decrement(Counter.QUEUES);
        context.queues.remove(queue);
        context.memory.holders().onRemoved(queue);
        context.periodicTasks.cancel(queue);
        if (queue.hasJournaledDeadLetters()) {
            queue.recordDeadLetters(context.journal()::append);
            context.journal().append(queue.tombstone());
        } else {
            deleteFromJournal(queue);
        }
        host.queueRemoved(context.loop, queue);
    }

    private void deleteFromJournal(Queue queue) {
        if (queue.id() != 0) {
            context.queuesById.remove(queue.id());
        }
        if (queue.isJournaled()) {
            context.journal().append(new TopologyRecord.QueueDeleted(queue.id()));
        }
    }

    @Override
    public long maxResidentBytes() {
        return context.memory.maxResidentBytes();
    }

    @Override
    public long lowMemoryResidentBytes() {
        return context.memory.maxResidentBytesWhenLow();
    }

    @Override
    public boolean isMemoryTight() {
        return context.memory.isTight();
    }

    @Override
    public boolean isMemoryLow() {
        return context.memory.isLow();
    }

    @Override
    public void addIndexBytes(long delta) {
        context.memory.adjust(delta);
    }

    @Override
    public void retain(Message message) {
        context.memory.charge(message.isShared() ? Message.ENTRY_BYTES : message.sizeBytes());
    }

    @Override
    public void releaseUnretained(Message message) {
        if (message.isShared() && message.releaseShare()) {
            context.memory.release(message.sizeBytes());
        }
    }

    @Override
    public void release(Message message) {
        if (!message.isShared()) {
            context.memory.release(message.sizeBytes());
            return;
        }
        context.memory.release(Message.ENTRY_BYTES);
        if (message.releaseShare()) {
            context.memory.release(message.sizeBytes());
        }
    }

    @Override
    public void addInFlightBytes(long delta) {
        context.memory.adjust(delta);
    }

    @Override
    public OutputHold holdOutput(Object client, Message message, boolean retained) {
        byte[] content = message.headerBytes() > message.bodyBytes() ? message.header() : message.body();
        return context.memory.budget().unsent().hold(
                client instanceof UnsentMessageBudget.Receiver receiver ? receiver : null,
                content, message.sizeBytes(), retained);
    }

    @Override
    public UnackedAllowance.Pool unackedPool() {
        return context.memory.unackedPool();
    }

    @Override
    public void onSkipped(String queue, String connection, String limit) {
        LogEvent.MESSAGE_SKIPPED.log(LOG, skipLog, context.loop.nanoTime(),
                "Left a message in {} for other consumers: it exceeds {} of connection {}", queue, limit, connection);
    }

    @Override
    public void onDequeued(RemovalReason reason, long messages) {
        context.counters.addRemoved(reason, messages);
    }

    @Override
    public void onDelivered(boolean redelivered) {
        context.counters.increment(Counter.DELIVERED);
        if (redelivered) {
            context.counters.increment(Counter.REDELIVERED);
        }
    }

    @Override
    public void onDropped(DeadLetterEvent.Reason reason) {
        context.counters.addDropped(reason);
    }

    @Override
    public void onDroppedByPolicy() {
        context.counters.increment(Counter.DROPPED_BY_POLICY);
    }

    @Override
    public void onPagedOut(long bytes) {
        context.counters.increment(Counter.PAGED_OUT);
        context.counters.add(Counter.PAGED_OUT_BYTES, bytes);
    }

    @Override
    public void addCounts(int consumers, int ready, int unsettled) {
        context.counters.add(Counter.CONSUMERS, consumers);
        context.counters.add(Counter.READY_MESSAGES, ready);
        context.counters.add(Counter.UNSETTLED_MESSAGES, unsettled);
    }

    @Override
    public void onSlow(SlowConsumerEvent consumer, SlowConsumerEvent.Action action) {
        context.counters.increment(Counter.SLOW_CONSUMERS);
        context.counters.increment(Counter.SLOW_CONSUMERS_FOUND);
        context.metrics.slowConsumers.count(action);
        if (action == SlowConsumerEvent.Action.DISCONNECT || action == SlowConsumerEvent.Action.DISCONNECT_AND_KEEP) {
            context.counters.increment(Counter.CONSUMERS_DISCONNECTED);
        }
        context.metrics.slowConsumers.slow(consumer, action);
    }

    @Override
    public WorkScheduler matching() {
        return context.matching;
    }

    @Override
    public Quota topologyMemory() {
        return host.topologyMemory;
    }

    @Override
    public void onLimitExceeded(String details) {
        context.metrics.limitExceeded(details);
    }

    @Override
    public void onSlowEnded(SlowConsumerEvent consumer, SlowConsumerEvent.EndReason end) {
        context.counters.decrement(Counter.SLOW_CONSUMERS);
        context.metrics.slowConsumers.ended(consumer, end);
    }

    @Override
    public void onRingDrops(QueueContext queue, long messages, long bytes, long sinceMillis, long shortfallMessages,
            long shortfallBytes) {
        context.metrics.slowConsumers.cycled(queue, messages, bytes, sinceMillis, shortfallMessages, shortfallBytes);
    }

    @Override
    public void addScheduled(int delta) {
        context.counters.add(Counter.DELAYED_MESSAGES, delta);
    }

    @Override
    public DeadLetterSink deadLettersFor(Queue queue) {
        return new QueueDeadLetterSink(queue);
    }

    @Override
    public QueueJournal journalFor(Queue queue) {
        return new QueueJournalAdapter(queue);
    }

    private final class QueueDeadLetterSink implements DeadLetterSink {

        private final Queue queue;

        QueueDeadLetterSink(Queue queue) {
            this.queue = queue;
        }

        @Override
        public void deadLetter(
                Message message, DeadLetterEvent.Reason reason, String description, long position, int share,
                Completion completion) {
            deadLetters.send(queue, message, reason, description, position, share, completion);
        }

        @Override
        public boolean hasBlockedDeadLetters() {
            return deadLetters.isBlocked(queue);
        }

        @Override
        public int blockedDeadLetters() {
            return deadLetters.blockedCount(queue);
        }

        @Override
        public long blockedDeadLetterBytes() {
            return deadLetters.blockedBytes(queue);
        }

        @Override
        public boolean releaseDeadLetterCapacity(long bytes) {
            return deadLetters.uncharge(queue, queue.account(), bytes) > 0;
        }
    }

    private final class QueueJournalAdapter implements QueueJournal {

        private final Queue queue;

        QueueJournalAdapter(Queue queue) {
            this.queue = queue;
        }

        @Override
        public void recordRemoval(long position, int share, Completion completion) {
            context.journal().removed(queue.id(), position, share, completion);
            if (hasTombstone() && !queue.hasJournaledDeadLetters()) {
                deleteFromJournal(queue);
            }
        }

        private boolean hasTombstone() {
            return queue.isRemoved() && context.queuesById.containsKey(queue.id());
        }

        @Override
        public void releaseRecord(long position, int share, Completion completion) {
            context.journal().releaseWhenDurable(position, share, completion);
        }

        @Override
        public void discard(PagedIndex messages, boolean queueDeleted) {
            DiscardTask task = new DiscardTask(messages, queueDeleted);
            task.run();
        }

        @Override
        public void recordDelivered() {
            context.journal().beforeFlush(() -> {
                long upTo = queue.takeDeliveredUpTo();
                if (!queue.isRemoved()) {
                    context.journal().delivered(queue.id(), upTo);
                }
            });
        }

        @Override
        public void recordTransfers(BridgeRecord.Transfers transfers) {
            context.journal().append(transfers);
        }

        @Override
        public void recordXa(XaRecord record) {
            context.journal().append(record);
        }

        @Override
        public boolean isReplicated() {
            return queue.isJournaled() && context.journal().isReplicated();
        }

        @Override
        public void whenDurable(Runnable task) {
            context.whenDurable(task);
        }

        @Override
        public void recordFailedDelivery(long position, int count) {
            context.journal().failed(queue.id(), position, count);
        }

        @Override
        public long writeTransient(Message message) {
            long position = message.holders() instanceof SharedMessageState shared
                    ? shared.pageOut(message, queue.id(), context.journal())
                    : context.journal().pageOut(message, queue.id());
            return position >= 0 ? position : position == BrokerJournal.TOO_LARGE ? TOO_LARGE : JOURNAL_FULL;
        }

        @Override
        public int lastRecordBytes() {
            return context.journal().lastShare();
        }

        @Override
        public void releaseTransient(long position, int share) {
            context.journal().releasePaged(position, share);
        }

        @Override
        public void requestPageOut() {
            context.memory.pageOuts().add(queue);
        }

        @Override
        public void whenWritable(Runnable task) {
            awaitingJournal.add(task);
        }

        @Override
        public void read(long[] positions, int count, long bytes, MessageReadCallback batch) {
            boolean large = bytes / count >= OutputHold.MIN_BYTES;
            Runnable reserve =
                    () -> context.memory.reads().reserve(bytes, () -> startRead(positions, count, bytes, large, batch));
            if (large) {
                context.memory.budget().unsent().admitRead(context.loop, bytes, reserve);
            } else {
                reserve.run();
            }
        }

        @Override
        public boolean quarantine(IOException failure) {
            if (!(failure instanceof CorruptJournalException corrupt)) {
                return false;
            }
            context.counters.increment(Counter.QUARANTINED);
            LogEvent.MESSAGE_QUARANTINED.log(LOG, "Quarantined a corrupt message of {}: {} at offset {}", queue,
                    corrupt.file(), corrupt.offset());
            return true;
        }

        private void startRead(long[] positions, int count, long bytes, boolean large, MessageReadCallback batch) {
            context.journal().read(positions, count, new JournalReadCallback() {
                private IOException decodeError;
                private int decoded;

                @Override
                public void onRecord(long position, int type, ByteBuffer payload) {
                    if (decodeError != null) {
                        return;
                    }
                    context.counters.increment(Counter.PAGED_IN);
                    context.counters.add(Counter.PAGED_IN_BYTES, payload.remaining());
                    try {
                        batch.onMessage(MessageRecord.decode(payload, host.formats()));
                        decoded++;
                    } catch (MalformedRecordException e) {
                        decodeError = e;
                    }
                }

                @Override
                public void onComplete(int records, IOException failure) {
                    context.memory.reads().release(bytes);
                    batch.onComplete(decoded, decodeError == null ? failure : decodeError);
                    if (large) {
                        context.memory.budget().unsent().onReadCompleted(bytes);
                    }
                }
            });
        }

        /** Removes many messages from the journal, one batch per iteration. */
        private final class DiscardTask implements Runnable {

            private static final int BATCH_SIZE = 32 * 1024;

            private final PagedIndex messages;
            private final boolean queueDeleted;
            private boolean deferred;

            DiscardTask(PagedIndex messages, boolean queueDeleted) {
                this.messages = messages;
                this.queueDeleted = queueDeleted;
            }

            @Override
            public void run() {
                for (int left = BATCH_SIZE; left > 0 && !messages.isEmpty(); left--) {
                    long position = messages.firstPosition();
                    if (position < 0) {
                        Message message = messages.firstMessage();
                        if (message.charge() != null) {
                            message.charge().onRemoved(context.loop);
                        }
                        release(message);
                    } else if (messages.firstIsTransient()) {
                        releaseTransient(position, messages.firstShare());
                    } else if (queueDeleted) {
                        releaseRecord(position, messages.firstShare(), null);
                    } else {
                        recordRemoval(position, messages.firstShare(), null);
                    }
                    messages.removeFirst();
                }
                if (!messages.isEmpty()) {
                    if (!deferred) {
                        deferred = true;
                        context.journalBackpressure.onDiscardStarted();
                    }
                    context.loop.execute(this);
                } else if (deferred) {
                    context.journalBackpressure.onDiscardFinished();
                }
            }
        }
    }
}
