package io.sluicemq.broker.queue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.consumer.DeliveryConstraint;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.history.TrafficSeries;
import io.sluicemq.broker.journal.QueueUpdateRecord;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.queue.checkpoint.JournaledMessages;
import io.sluicemq.broker.queue.checkpoint.QueueSnapshot;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.queue.consumer.MessageGroups;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.consumer.UndeliverableHereIndex;
import io.sluicemq.broker.queue.context.DeadLetterSink;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.context.QueueMemoryAccounting;
import io.sluicemq.broker.queue.context.QueueMetricsRecorder;
import io.sluicemq.broker.queue.dispatch.AckHandler;
import io.sluicemq.broker.queue.dispatch.ConsumerTimeoutMonitor;
import io.sluicemq.broker.queue.dispatch.Dispatcher;
import io.sluicemq.broker.queue.dispatch.RedeliveryScheduler;
import io.sluicemq.broker.queue.enqueue.EnqueueHandler;
import io.sluicemq.broker.queue.enqueue.LastValueIndex;
import io.sluicemq.broker.queue.enqueue.OverflowPolicyHandler;
import io.sluicemq.broker.queue.enqueue.QueueLengthLimit;
import io.sluicemq.broker.queue.enqueue.ScheduledDeliveryHandler;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.expiry.ExpiryScheduler;
import io.sluicemq.broker.queue.expiry.QueueExpiryTimer;
import io.sluicemq.broker.queue.index.ExpiryIndex;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.index.ScheduledMessage;
import io.sluicemq.broker.queue.index.UnackedMessages;
import io.sluicemq.broker.queue.bridge.QueueBridges;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.queue.paging.PageOutBudget;
import io.sluicemq.broker.queue.paging.PagedEntryMapper;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.paging.UnackedMessageReader;
import io.sluicemq.broker.queue.pending.DequeueHandler;
import io.sluicemq.broker.queue.pending.PendingMessages;
import io.sluicemq.broker.queue.pending.ProducerThrottle;
import io.sluicemq.broker.queue.pending.RateMeter;
import io.sluicemq.broker.queue.slowconsumer.OldestMessageAge;
import io.sluicemq.broker.queue.slowconsumer.SlowConsumerDetector;
import io.sluicemq.broker.queue.slowconsumer.SlowConsumerEvent;
import io.sluicemq.broker.queue.slowconsumer.SubscriptionKind;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;

/**
 * A message queue with its consumers. This class wires the parts together, manages their life cycle and is the entry
 * point for the rest of the broker. It acts on the broker only through {@link QueueBrokerServices}.
 *
 * <p>All methods but the accessors of immutable state must be called on the queue's loop. A message is ready, unsettled
 * with one consumer, or removed. After {@link #remove} the queue is empty.
 */
@LoopOwned
public final class Queue implements QueueContext {

    private final String name;
    private final String virtualHost;
    private final QueueSpec spec;
    private final QueueOptions options;

    /** The declared options completed from the address settings; readable on any loop. */
    private final SnapshotRef<QueueOptions> effectiveOptions;

    private final Object owner;
    private Object lockHolder;
    private final Loop loop;
    private final QueueBrokerServices effects;
    private final QueueJournal journal;
    private final DeadLetterSink deadLetters;
    private final CapacityAccount account;

    private final ReadyMessages ready;
    private final UnackedMessages unacked;
    private final ExpiryScheduler expiry;
    private final QueueConsumers consumers;
    private final ProducerThrottle throttle;
    private final RateMeter rates;
    /** Null until the queue first changes. */
    private TrafficSeries traffic;
    private boolean trafficChanged;
    private final PendingMessages pending;
    private final DequeueHandler dequeue;
    private final AckHandler acks;
    private final RedeliveryScheduler redeliveries;
    private final Dispatcher dispatcher;
    private final OverflowPolicyHandler overflow;
    private final EnqueueHandler enqueueHandler;
    private final PagedEntryMapper mapper;
    private final QueueExpiryTimer expiryTimer;
    /** Null unless this is a last-value queue. */
    private final LastValueIndex lastValues;

    private final ConsumerTimeoutMonitor consumerTimeouts = new ConsumerTimeoutMonitor(this);
    private final SlowConsumerDetector slowConsumers;
    private boolean removed;
    /** Whether it was recovered from a tombstone, so that {@link #start} removes it again. */
    private boolean recoveredAsDeleted;
    /** Whether an operator has paused deliveries. */
    private boolean paused;
    /** Whether deliveries are paused by an operator or because too many redeliveries are delayed. */
    private boolean dispatchPaused;
    private boolean hadConsumers;
    private final QueueAlarmState alarm = new QueueAlarmState();

    private long id;
    private boolean durable;
    /** Null if the broker has no journal. */
    private QueuePager pager;
    private final JournaledMessages journaled;
    private final UndeliverableHereIndex undeliverable;
    private final MessageGroups groups;
    private final ScheduledDeliveryHandler scheduled;

    /** Null until a link to another broker uses the queue. */
    private QueueBridges links;
    /** Null until an XA branch uses the queue. */
    private PreparedMessages prepared;

    /** @param owner the connection that has exclusive use of the queue or whose close deletes it; may be null */
    public Queue(
            QueueSpec spec, QueueOptions options, String virtualHost, Object owner, Loop loop,
            QueueBrokerServices effects,
            CapacityAccount account) {
        this.name = spec.name();
        this.virtualHost = virtualHost;
        this.spec = spec;
        this.options = options;
        this.effectiveOptions = new SnapshotRef<>(options);
        this.owner = owner;
        this.loop = loop;
        this.effects = effects;
        this.journal = effects.journalFor(this);
        this.deadLetters = effects.deadLettersFor(this);
        this.account = account;
        this.ready = new ReadyMessages(options.maxPriority());
        this.unacked = new UnackedMessages();
        ExpiryIndex expiryIndex = new ExpiryIndex(ready);
        this.journaled = new JournaledMessages(ready, unacked);
        this.consumers = new QueueConsumers(options.singleActiveConsumer());
        this.undeliverable = new UndeliverableHereIndex(consumers);
        this.groups = new MessageGroups(consumers, effects.topologyMemory());
        this.throttle = new ProducerThrottle(loop);
        this.rates = new RateMeter(loop.nanoTime());
        this.pending = new PendingMessages(this, ready, groups, throttle);
        this.dequeue = new DequeueHandler(this, ready, pending, expiryIndex, journaled, undeliverable);
        this.expiry = new ExpiryScheduler(this, expiryIndex, pending, dequeue);
        this.scheduled = new ScheduledDeliveryHandler(this, consumers, dequeue);
        this.mapper = new PagedEntryMapper(this, ready, pending, journaled, undeliverable, groups, expiry);
        this.dispatcher = new Dispatcher(
                this, ready, pending, dequeue, expiry, consumers, groups, undeliverable, rates, unacked, journaled,
                mapper);
        this.acks = new AckHandler(
                this, ready, pending, dequeue, expiry, consumers, groups, undeliverable, rates, unacked, dispatcher,
                this::onRedeliveriesChanged);
        this.redeliveries = acks.redeliveries();
        this.slowConsumers = new SlowConsumerDetector(this, ready, dequeue, consumers, groups, unacked, effects);
        this.overflow = new OverflowPolicyHandler(
                this, new QueueLengthLimit(name, virtualHost, options), ready, pending, scheduled, dequeue,
                dispatcher, slowConsumers);
        this.lastValues = options.lastValueKey() == null
                ? null
                : new LastValueIndex(this, ready, dequeue, dispatcher, this::onReadCompleted);
        this.enqueueHandler = new EnqueueHandler(
                this, ready, pending, scheduled, overflow, dequeue, dispatcher, expiry, consumers, throttle, rates,
                lastValues);
        this.expiryTimer = new QueueExpiryTimer(this, consumers);
        account.gate().setDeadlockBreaker(deadLetters::releaseDeadLetterCapacity);
    }

    @Override
    public String name() {
        return name;
    }

    public QueueSpec spec() {
        return spec;
    }

    @Override
    public QueueOptions options() {
        return effectiveOptions.get();
    }

    /** Applies policies, dead-letter settings and the consumer timeout. Call before the queue is routable. */
    public void configure(AddressSettings settings) {
        Map<String, Object> arguments = settings.policiesOf(virtualHost).argumentsOf(spec);
        effectiveOptions.publish(
                options.withArguments(spec, arguments).withDefaults(settings.deadLetterSettingsOf(spec)));
        overflow.configure(options());
        expiry.configure(options());
        redeliveries.reschedule();
        consumerTimeouts.configure(arguments, settings.consumerTimeoutMillisOf(spec));
    }

    /** Like {@link #configure}, for a started queue. Its messages keep their expiry times. */
    public void reconfigure(AddressSettings settings) {
        loop.assertCurrent();
        long expiresMillis = options().expiresMillis();
        configure(settings);
        if (!removed) {
            if (options().expiresMillis() != expiresMillis) {
                markUsed();
            }
            overflow.dropOverflow();
            overflow.onLengthChanged();
        }
    }

    @Override
    public Object owner() {
        return owner;
    }

    @Override
    public Loop loop() {
        return loop;
    }

    @Override
    public CapacityAccount account() {
        return account;
    }

    @Override
    public QueueJournal journal() {
        return journal;
    }

    @Override
    public DeadLetterSink deadLetters() {
        return deadLetters;
    }

    @Override
    public QueueMemoryAccounting memory() {
        return effects;
    }

    /** Every change of a message count passes through here, so this also schedules the queue's next history sample. */
    @Override
    public QueueMetricsRecorder metrics() {
        if (!trafficChanged) {
            onTrafficChanged();
        }
        return effects;
    }

    private void onTrafficChanged() {
        trafficChanged = true;
        if (traffic == null) {
            traffic = new TrafficSeries(virtualHost, () -> {
                trafficChanged = false;
                return rates.totalsWith(ready(), unsettled());
            });
        }
        if (!removed) {
            effects.onTrafficChanged(traffic);
        }
    }

    /** Returns null if the queue has never changed. */
    public TrafficSeries traffic() {
        return traffic;
    }

    @Override
    public WorkScheduler matching() {
        return effects.matching();
    }

    /** Returns who has temporary exclusive use, or null. Unlike the owner, it is confined to the queue's loop. */
    public Object lockHolder() {
        return lockHolder;
    }

    public void lockHolder(Object holder) {
        lockHolder = holder;
    }

    /** Returns whether the queue is exclusive to another connection. */
    public boolean isLockedFor(Object client) {
        return options.exclusive() && owner != client;
    }

    @Override
    public String toString() {
        return "queue '" + name + "' in vhost '" + virtualHost + "'";
    }

    @Override
    public long id() {
        return id;
    }

    /** Returns whether the queue and its persistent messages survive a restart. */
    public boolean isJournaled() {
        return durable;
    }

    /** Makes the queue durable and enables paging. Call before {@link #start}. */
    public void enableJournaling(long queueId) {
        enablePaging(queueId);
        durable = true;
    }

    /** Assigns the id under which messages are paged to the journal. Call before {@link #start}. */
    public void enablePaging(long queueId) {
        id = queueId;
        pager = new QueuePager(
                this, ready, unacked, consumers, mapper, dequeue, journaled, dispatcher::needsHead,
                this::onReadCompleted);
        expiry.enablePaging(pager);
        acks.enablePaging(pager);
        dispatcher.enablePaging(pager);
        overflow.enablePaging(pager);
        enqueueHandler.enablePaging(pager);
        if (lastValues != null) {
            lastValues.enablePaging(pager);
        }
    }

    /** Adds the recovered messages. Call before {@link #start}. */
    public void restore(RecoveredMessages messages) {
        loop.assertCurrent();
        assert ready.size() == 0 : "a message was enqueued before recovery";
        journaled.restore(messages);
        dequeue.deadLetterBacklog().restore(messages.deadLetters());
        recoveredAsDeleted = messages.isQueueDeleted();
        pager.restoreCharges(messages.takeCharges());
        for (int level = 0; level < ready.levels(); level++) {
            PagedIndex index = messages.level(level);
            if (index != null) {
                pending.onRecovered(index, messages.expiring(level));
                account.addUnreserved(index.sizeBytes(), index.size());
                pager.restore(level, index);
            }
        }
        for (ScheduledMessage entry : messages.scheduled()) {
            account.addUnreserved(entry.sizeBytes(), 1);
        }
        scheduled.restore(messages.scheduled());
        effects.addScheduled(scheduled.size());
        metrics().addCounts(0, ready.size(), 0);
        rates.countRecovered((long) ready.size() + scheduled.size());
        if (!messages.holds().byBranch().isEmpty()) {
            prepared().restore(messages.holds(), ready, overflow);
        }
        if (messages.transfers() != null) {
            links().restore(messages.transfers(), pager);
        }
    }

    /** Applies new address limits, also to existing messages and blocked producers. */
    public void limits(AddressLimits limits) {
        loop.assertCurrent();
        if (!removed) {
            slowConsumers.limits().configured(limits);
            overflow.dropOldestFor(0, 0);
            limitMemory(limits);
        }
    }

    /** Applies new slow-consumer settings, also to existing consumers; null disables detection. */
    public void slowConsumerSettings(SlowConsumerSettings settings, SubscriptionKind kind) {
        loop.assertCurrent();
        if (!removed) {
            slowConsumers.settings(settings, kind);
            overflow.dropOldestFor(0, 0);
        }
    }

    /** Detects slow consumers and applies the policy. Call once per check period. */
    public void checkSlowConsumers() {
        loop.assertCurrent();
        slowConsumers.check();
    }

    /** Returns the slow-consumer settings, or null. */
    public SlowConsumerSettings slowConsumerSettings() {
        loop.assertCurrent();
        return slowConsumers.settings();
    }

    private void limitMemory(AddressLimits limits) {
        boolean pages = limits.policy() == AddressFullPolicy.PAGE;
        pageLimits(pages ? limits.maxBytes() : AddressLimits.NONE, pages ? limits.maxMessages() : AddressLimits.NONE);
    }

    /** Starts the queue's timers and enforces its limits. */
    public void start() {
        loop.assertCurrent();
        dequeue.deadLetterBacklog().start();
        if (recoveredAsDeleted) {
            remove();
            return;
        }
        markUsed();
        if (lastValues != null) {
            lastValues.scanRecovered();
        }
        // A recovered queue may exceed its limits: they may be lower now, unrecorded drops are back, and unsettled
        // messages are ready again. Trim before clients connect, so that the result depends only on the journal.
        overflow.enforceLimits();
        expiry.trackPaged();
        scheduled.startTimer();
        limitMemory(slowConsumers.limits().configured());
    }

    @Override
    public boolean isRemoved() {
        return removed;
    }

    public QueueStatus status() {
        loop.assertCurrent();
        return new QueueStatus(name, ready.size(), consumers.size());
    }

    /** Returns statistics for each consumer, in no particular order. */
    public List<ConsumerSample> consumers() {
        loop.assertCurrent();
        slowConsumers.prepareSampling();
        return consumers.all().stream().map(this::sample).toList();
    }

    /**
     * A consumer's statistics at one point in time.
     *
     * @param lag null without slow-consumer settings
     * @param slowMillis how long it has been slow; negative if it is not
     */
    public record ConsumerSample(
            Object identity, String connection, String tag, int unsettledMessages, long settledMessages,
            SlowConsumerEvent.LagMeasurement lag, long slowMillis) {}

    private ConsumerSample sample(QueueConsumer consumer) {
        return new ConsumerSample(
                consumer, consumer.client().toString(), consumer.spec().tag(), consumer.unsettled(),
                consumer.settledMessages(), slowConsumers.currentLag(consumer), slowConsumers.slowMillis(consumer));
    }

    public int unsettled() {
        return unacked.size() - redeliveries.size();
    }

    public long unsettledBytes() {
        return unacked.sizeBytes() - redeliveries.sizeBytes();
    }

    /** Returns the size of the unacknowledged messages, without the content that is paged out. */
    public long unsettledResidentBytes() {
        return unacked.residentBytes();
    }

    /** Returns the number of dead letters that wait for a journal read or behind blocked dead letters. */
    public int deadLetterBacklog() {
        return dequeue.deadLetterBacklog().size();
    }

    public int ready() {
        return ready.size();
    }

    /** Returns the number of scheduled messages, including delayed redeliveries. */
    public int delayed() {
        return scheduled.size() + redeliveries.size();
    }

    /** Returns the size of the scheduled messages, counted like {@link #readyBytes}. */
    public long delayedBytes() {
        return scheduled.sizeBytes() + redeliveries.sizeBytes();
    }

    /** Returns the number of ready messages in memory. */
    public int residentMessages() {
        return pager == null ? ready.resident() : pager.resident();
    }

    public long residentBytes() {
        return pager == null ? ready.residentBytes() : pager.residentBytes();
    }

    /** Returns the size of all ready messages: header, body and {@link Message#OVERHEAD_BYTES} each. */
    public long readyBytes() {
        return ready.sizeBytes();
    }

    /** Returns the memory used by messages and indexes. A message shared with other queues counts in full. */
    public long memoryBytes() {
        return residentBytes() + unacked.residentBytes() + scheduled.memoryBytes()
                + (pager == null ? 0 : pager.indexBytes())
                + (lastValues == null ? 0 : lastValues.sizeBytes());
    }

    /** Returns the size of the presettled deliveries that have not reached their sockets. Visits every consumer. */
    public long presettledBytes() {
        long bytes = 0;
        for (QueueConsumer consumer : consumers.all()) {
            bytes += consumer.isPresettled() ? consumer.unwrittenBytes() : 0;
        }
        return bytes;
    }

    /** May be called on any loop. */
    public QueueAlarmState alarm() {
        return alarm;
    }

    /** Restarts the {@code x-expires} timer. */
    public void markUsed() {
        expiryTimer.restart();
    }

    /**
     * Adds a message.
     *
     * @param position its journal position; negative if it has none
     * @param share the bytes of its record that this queue accounts for
     * @param reserved whether capacity was reserved in the queue's account
     * @param producer the producer to throttle if consumers lag; may be null
     * @return the reason for rejection, otherwise null (also if the queue was deleted)
     */
    public BrokerError enqueue(Message message, long position, int share, boolean reserved, Producer producer) {
        assert loop.isCurrent();
        return enqueueHandler.enqueue(message, position, share, reserved, producer);
    }

    /** Releases a dead-lettered message from the account once it has been enqueued elsewhere or dropped. */
    public void onDeadLettered(Message message) {
        dequeue.releaseAccounts(message);
    }

    @Override
    public void onReady(int level, long sequence) {
        if (lastValues != null) {
            lastValues.scan(level, sequence, sequence + 1);
        }
    }

    private void onReadCompleted() {
        if (lastValues != null) {
            lastValues.resume();
        }
        if (removed) {
            return;
        }
        dispatcher.onReadCompleted();
        overflow.dropOverflow();
        expiry.trackPaged();
    }

    /** Resumes eviction, expiry and dispatch. */
    public void onDeadLettersUnblocked() {
        loop.assertCurrent();
        dequeue.deadLetterBacklog().resume();
        if (!removed) {
            overflow.dropOverflow();
            expiry.trackPaged();
            dispatcher.serveGets();
            dispatcher.dispatch();
        }
    }

    /** Pages out unacknowledged messages asynchronously, if too many are in memory. */
    public void trimUnacked() {
        if (pager != null) {
            pager.trimUnacked();
        }
    }

    @Override
    public void onMessageReleased() {
        trimUnacked();
    }

    @Override
    public void onSkipped(Object client, DeliveryConstraint constraint) {
        effects.onSkipped(toString(), client.toString(), constraint.description());
    }

    @Override
    public void readUnacked(QueueEntry entry, Loop caller, Consumer<Message> callback) {
        new UnackedMessageReader(this, entry, caller, callback).start();
    }

    public void onMemoryRecovered() {
        loop.assertCurrent();
        if (!removed) {
            dispatcher.readAhead();
            dispatcher.dispatch();
        }
    }

    /** Limits resident plus unsettled messages, counted like {@link #readyBytes}; -1 means unlimited. */
    public void pageLimits(long maxResidentBytes, long maxResidentMessages) {
        loop.assertCurrent();
        if (pager != null && !removed) {
            pager.setLimits(maxResidentBytes, maxResidentMessages);
            dispatcher.readAhead();
        }
    }

    public boolean needsPageOut() {
        return pager != null && !removed && (pager.needsPageOut() || scheduled.needsPageOut());
    }

    /** Pages out excess messages within the budget; returns whether it finished. */
    public boolean pageOut(PageOutBudget budget) {
        loop.assertCurrent();
        if (pager == null || removed) {
            return true;
        }
        boolean all = pager.pageOut(budget) && scheduled.pageOut(budget);
        expiry.trackPaged();
        return all;
    }

    /** Returns the position up to which messages may have been delivered; the caller must journal it. */
    public long takeDeliveredUpTo() {
        return journaled.takeDeliveredUpTo();
    }

    /** Sets capacity aside for {@link #enqueuePromised} or {@link #withdraw}; returns the error, or null. */
    public BrokerError promise(List<CommittedMessage> messages) {
        loop.assertCurrent();
        return removed ? null : overflow.promise(messages);
    }

    /** See {@link OverflowPolicyHandler#awaitCapacity}. */
    public void awaitCapacity(int bodyBytes, Runnable waiter) {
        overflow.awaitCapacity(bodyBytes, waiter);
    }

    /** Cancels a {@link #promise}. */
    public void withdraw(List<CommittedMessage> messages) {
        loop.assertCurrent();
        overflow.withdraw(messages);
    }

    /** Adds a transaction's messages after a {@link #promise}; {@code reserved} is as for {@link #enqueue}. */
    public void enqueuePromised(List<CommittedMessage> messages, boolean reserved) {
        withdraw(messages);
        enqueueIgnoringLengthLimit(messages, reserved);
    }

    public void enqueueIgnoringLengthLimit(List<CommittedMessage> messages, boolean reserved) {
        enqueueHandler.enqueuePromised(messages, durable, reserved);
    }

    /** Adds a consumer; returns the error, or null on success. */
    public BrokerError subscribe(QueueConsumer consumer) {
        loop.assertCurrent();
        if (removed) {
            return new BrokerError.NotFound(Kind.QUEUE, name, virtualHost);
        }
        boolean shared = consumers.hasLocal() || options.singleActiveConsumer();
        if (consumer.isLocal() && (consumers.hasExclusive() || consumer.spec().exclusive() && shared)) {
            return new BrokerError.ExclusiveUse(name, virtualHost);
        }
        hadConsumers |= consumer.isLocal();
        if (!consumer.browses()) {
            consumer.queuePaused(dispatchPaused);
        }
        consumers.add(consumer);
        slowConsumers.onConsumerAdded(consumer);
        effects.addCounts(1, 0, 0);
        expiryTimer.stop();
        return null;
    }

    /** Starts dispatch to a new consumer. Separate from {@link #subscribe} so that the response is sent first. */
    public void startDeliveries(QueueConsumer consumer) {
        loop.assertCurrent();
        dispatcher.reoffer(consumer);
    }

    /** Removes a consumer; its deliveries stay unsettled. */
    public void cancel(QueueConsumer consumer) {
        loop.assertCurrent();
        if (!consumers.remove(consumer)) {
            consumer.end();
            return;
        }
        end(consumer);
        effects.addCounts(-1, 0, 0);
        boolean delete = slowConsumers.onConsumerRemoved(consumer);
        if (!consumers.hasLocal()) {
            throttle.release();
        }
        if (delete || !consumers.hasLocal() && consumer.isLocal() && options.autoDelete() && hadConsumers) {
            remove();
            return;
        }
        if (links != null) {
            links.rescan();
        }
        markUsed();
        dispatcher.dispatch();
    }

    /** Cancels a consumer on the broker's initiative; returns false if it had already ended. */
    public boolean revoke(QueueConsumer consumer) {
        boolean active = !consumer.hasEnded();
        cancel(consumer);
        return active;
    }

    private void end(QueueConsumer consumer) {
        consumer.end();
        undeliverable.onConsumerEnded(consumer, ready);
        groups.onConsumerEnded(consumer);
        dispatcher.onConsumerEnded(consumer);
        trimUnacked();
        consumer.returnUnusedCredit(loop);
    }

    /** Sets the total number of deliveries that a consumer may receive, counted from its start. */
    public void limit(QueueConsumer consumer, long count) {
        loop.assertCurrent();
        consumer.limit(count);
        dispatcher.reoffer(consumer);
    }

    /**
     * Delivers the available messages up to the consumer's limit, then discards its remaining credit unless the limit
     * was set again meanwhile. The callback always runs afterwards, on this loop.
     */
    public void drain(QueueConsumer consumer, Runnable callback) {
        loop.assertCurrent();
        if (links != null && consumer.isLocal()) {
            links.demand().onDrain();
        }
        dispatcher.drain(consumer, callback);
    }

    /** Grants shared credit to a consumer. */
    public void grant(QueueConsumer consumer, int messages) {
        loop.assertCurrent();
        dispatcher.grant(consumer, messages);
    }

    /** Reopens a consumer's window by the bytes written to its socket. */
    public void onWritten(QueueConsumer consumer, long bytes) {
        assert loop.isCurrent();
        dispatcher.onWritten(consumer, bytes);
        trimUnacked();
        slowConsumers.checkIdle(consumer);
    }

    /** Marks another consumer's unsettled message as undeliverable to this consumer. */
    public void refuse(QueueConsumer consumer, QueueEntry entry) {
        loop.assertCurrent();
        if (entry.queue == this && !removed) {
            undeliverable.add(entry, consumer);
        }
    }

    /** Pauses or resumes one consumer. */
    public void pause(QueueConsumer consumer, ConsumerHandle.PauseReason pause) {
        loop.assertCurrent();
        consumer.pause(pause);
        dispatcher.reoffer(consumer);
    }

    /** Pauses or resumes deliveries on an operator's request. Browsers are not affected. */
    public void pauseDeliveries(boolean pause) {
        loop.assertCurrent();
        paused = pause;
        updateDispatchPause();
    }

    private void updateDispatchPause() {
        boolean pause = paused || redeliveries.isFull();
        if (removed || dispatchPaused == pause) {
            return;
        }
        dispatchPaused = pause;
        if (pause) {
            throttle.release(); // paused consumers would never end the throttling
        }
        List<QueueConsumer> affected = consumers.all().stream().filter(each -> !each.browses()).toList();
        affected.forEach(consumer -> consumer.queuePaused(pause));
        affected.forEach(dispatcher::reoffer);
    }

    @Override
    public boolean isPaused() {
        return dispatchPaused;
    }

    public boolean isPausedByOperator() {
        return paused;
    }

    public QueueStatistics statistics() {
        loop.assertCurrent();
        long oldest = OldestMessageAge.oldestKnownMillis(ready);
        return new QueueStatistics(
                ready.size(), ready.sizeBytes(), unsettled(), unsettledBytes(), delayed(), delayedBytes(),
                deadLetterBacklog() + deadLetters.blockedDeadLetters(),
                residentMessages(), residentBytes(), consumers.size(),
                oldest == Long.MAX_VALUE ? -1 : Math.max(0, loop.currentTimeMillis() - oldest), paused,
                rates.sample(loop.nanoTime()), rates.enqueued(), dequeue.removals());
    }

    /** See {@link Dispatcher#unackedAtLimit}. */
    public int unackedAtLimit(Object client) {
        return dispatcher.unackedAtLimit(client);
    }

    /** Delivers one message to a one-off consumer or runs {@code ifEmpty}; asynchronously after a page-in. */
    public void get(QueueConsumer receiver, Runnable ifEmpty) {
        loop.assertCurrent();
        receiver.end();
        markUsed();
        if (dispatchPaused && !receiver.isAdmin()) {
            ifEmpty.run();
            return;
        }
        if (links != null && !receiver.isAdmin()) {
            links.demand().onGet();
        }
        dispatcher.get(receiver, ifEmpty);
    }

    /** Drops the ready and scheduled messages and returns their number. */
    public long purge() {
        loop.assertCurrent();
        redeliveries.requeueAll();
        return purge(false);
    }

    private long purge(boolean deleted) {
        long count = scheduled.discard(deleted);
        effects.addScheduled((int) -count);
        if (pager != null) {
            long bytes = pager.pagedBytes();
            int paged = pager.discard(deleted);
            account.release(loop, bytes, paged);
            effects.addCounts(0, -paged, 0);
            count += paged;
        }
        RemovalReason reason = deleted ? RemovalReason.QUEUE_DELETED : RemovalReason.PURGED;
        dequeue.countRemoved(reason, count);
        for (QueueEntry entry = ready.first(); entry != null; entry = ready.first()) {
            pending.remove(entry);
            dequeue.remove(entry, reason, deleted, null);
            count++;
        }
        pending.onPurged();
        expiry.onPurged();
        journaled.onPurged();
        undeliverable.onPurged();
        dispatcher.onPurged();
        return count;
    }

    /** Deletes the queue if the conditions hold; returns the error, or null on success. */
    public BrokerError removeIf(boolean ifUnused, boolean ifEmpty) {
        loop.assertCurrent();
        if (removed) {
            return new BrokerError.NotFound(Kind.QUEUE, name, virtualHost);
        }
        if (ifUnused && !consumers.isEmpty()) {
            return new BrokerError.InUse(Kind.QUEUE, name, virtualHost);
        }
        if (ifEmpty && ready.size() + delayed() + deadLetterBacklog() + deadLetters.blockedDeadLetters() > 0) {
            return new BrokerError.NotEmpty(name, virtualHost);
        }
        remove();
        return null;
    }

    @Override
    public void remove() {
        loop.assertCurrent();
        if (removed) {
            return;
        }
        redeliveries.requeueAll();
        throttle.release();
        slowConsumers.stop(SlowConsumerEvent.EndReason.REMOVED);
        effects.onRemoved(this);
        removed = true;
        account.close();
        purge(true);
        trimUnacked();
        expiry.stop();
        groups.close();
        expiryTimer.stop();
        for (QueueConsumer consumer : new ArrayList<>(consumers.all())) {
            consumers.remove(consumer);
            end(consumer);
            effects.addCounts(-1, 0, 0);
            ConsumerTarget sink = consumer.sink();
            consumer.send(loop, () -> sink.onCancelled("queue '" + name + "' was deleted"));
        }
        if (links != null) {
            links.onRemoved();
        }
    }

    @Override
    public void onSettled(QueueEntry entry, Outcome outcome, Completion completion, boolean committed) {
        assert loop.isCurrent();
        consumerTimeouts.onSettled(entry);
        QueueConsumer consumer = entry.consumer;
        boolean requeued = acks.settle(entry, outcome, completion, committed);
        if (removed) {
            return;
        }
        if (requeued && redeliveries.size() > 0) {
            updateDispatchPause();
            trimUnacked();
        }
        dispatcher.dispatch();
        slowConsumers.checkIdle(consumer);
        overflow.dropOverflow();
        if (requeued && pager != null) {
            pager.trim();
        }
    }

    private void onRedeliveriesChanged() {
        if (removed) {
            return;
        }
        updateDispatchPause();
        dispatcher.dispatch();
        overflow.dropOverflow();
        if (pager != null) {
            pager.trim();
        }
    }

    /** See {@link JournaledMessages#completeDeadLetter}. */
    public long completeDeadLetter(long position) {
        return journaled.completeDeadLetter(position);
    }

    /** See {@link DequeueHandler#recordDeadLetter}. */
    public void recordDeadLetter(long position, Completion completion) {
        dequeue.recordDeadLetter(position, completion);
    }

    /** See {@link JournaledMessages#markDeadLetters}. */
    public void recordDeadLetters(Consumer<QueueUpdateRecord> out) {
        journaled.markDeadLetters(id, out);
    }

    public boolean hasJournaledDeadLetters() {
        return journaled.hasDurableDeadLetters();
    }

    public boolean needsTombstone() {
        return removed || recoveredAsDeleted;
    }

    /** Returns the record that deletes the queue but keeps its pending dead letters recoverable. */
    public TopologyRecord tombstone() {
        return new TopologyRecord.QueueDeclared(
                virtualHost, id, name, false, spec.exclusive(), spec.autoDelete(), null, spec.arguments());
    }

    @Override
    public boolean hasPrepared() {
        return prepared != null && !prepared.isEmpty();
    }

    public PreparedMessages prepared() {
        if (prepared == null) {
            prepared = new PreparedMessages(this, acks, dequeue, consumerTimeouts, this::onRedeliveriesChanged);
        }
        return prepared;
    }

    // ---- links to other brokers

    public boolean hasLinks() {
        return links != null;
    }

    public QueueBridges links() {
        loop.assertCurrent();
        if (links == null) {
            links = new QueueBridges(this, durable, ready, consumers, dispatcher, this::cancel);
        }
        return links;
    }

    @Override
    public void onDemandChanged() {
        overflow.onLengthChanged();
        if (lastValues != null) {
            lastValues.onLengthChanged();
        }
        if (links != null) {
            links.demand().onChanged();
        }
    }

    @Override
    public void onDispatched(QueueEntry entry) {
        consumerTimeouts.onDispatched(entry);
        if (links != null) {
            links.demand().onDispatched(entry);
        }
    }

    // ---- checkpoints and compaction

    /** Returns the state to checkpoint; null if the queue has nothing to recover. */
    public QueueSnapshot snapshot() {
        loop.assertCurrent();
        return durable && (!removed || hasJournaledDeadLetters())
                ? QueueSnapshot.of(id, journaled, scheduled.journaled())
                : null;
    }

    /** Reports the positions of its messages in {@code [lowest, highest]} that {@code candidate} accepts. */
    public void findPositions(long lowest, long highest, LongPredicate candidate, LongConsumer found) {
        loop.assertCurrent();
        journaled.findPositions(lowest, highest, candidate, found);
        scheduled.findPositions(lowest, highest, candidate, found);
        if (prepared != null) {
            prepared.findPositions(candidate, found);
        }
    }

    /** Updates positions after compaction; {@code relocation} returns a negative value for an unmoved record. */
    public void move(long lowest, long highest, LongUnaryOperator relocation, PagedIndex.RelocationListener moved) {
        loop.assertCurrent();
        journaled.move(lowest, highest, relocation, (from, to, share) -> {
            if (pager != null) {
                pager.onMoved(from, to);
            }
            undeliverable.onMoved(from, to);
            moved.onMoved(from, to, share);
        });
        scheduled.move(lowest, highest, relocation, moved);
        if (prepared != null) {
            prepared.move(relocation, moved);
        }
    }
}
