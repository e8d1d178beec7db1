package io.sluicemq.broker.queue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.Client.QueueSpec;
import io.sluicemq.api.Client.QueueStatus;
import io.sluicemq.api.Completion;
import io.sluicemq.api.Consumer;
import io.sluicemq.api.ConsumerSink;
import io.sluicemq.api.Death;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.api.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.flow.FullPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;

/**
 * A message queue with its consumers. This class wires the parts together, manages their life cycle and is the entry
 * point for the rest of the broker. It acts on the broker only through {@link QueueEffects}.
 *
 * <p>All methods but the accessors of immutable state must be called on the queue's loop. A message is ready, unsettled
 * with one consumer, or removed. After {@link #remove} the queue is empty.
 */
@LoopOwned
public final class Queue {

    /** Dispatch stops at this many blocked dead letters, so that rejections cannot exhaust memory. */
    static final int MOST_LETTERS = 1024;

    private final String name;
    private final String virtualHost;
    private final QueueSpec spec;
    private final QueueOptions options;
    private final Object owner;
    private final Loop loop;
    private final QueueEffects effects;
    private final Account account;

    private final PriorityMessages ready;
    private final Expirations expirations;
    private final Consumers consumers;
    private final Pace pace;
    private final Traffic traffic;
    private final Stock stock;
    private final Departures departures;
    private final Settlements settlements;
    private final Deliveries deliveries;
    private final Capacity capacity;
    private final Arrivals arrivals;
    private final Transits transits;
    private final Disuse disuse;
    private final SlowConsumers slowConsumers;
    private boolean removed;
    /** Whether an operator has paused deliveries. */
    private boolean paused;
    private boolean hadConsumers;

    private long id;
    private boolean survives;
    /** Null if the broker has no journal. */
    private Paging paging;
    private final LoggedMessages logged;
    private final Refusals refusals;
    private final Groups groups;
    private final Delays delays;

    /** @param owner the connection that has exclusive use of the queue or whose close deletes it; may be null */
    public Queue(
            QueueSpec spec, QueueOptions options, String virtualHost, Object owner, Loop loop, QueueEffects effects,
            Account account) {
        this.name = spec.name();
        this.virtualHost = virtualHost;
        this.spec = spec;
        this.options = options;
        this.owner = owner;
        this.loop = loop;
        this.effects = effects;
        this.account = account;
        this.ready = new PriorityMessages(options.maxPriority());
        Unsettled unsettled = new Unsettled();
        this.logged = new LoggedMessages(ready, unsettled);
        this.expirations = new Expirations(this, ready, loop);
        this.consumers = new Consumers(options.singleActiveConsumer());
        this.refusals = new Refusals(consumers);
        this.groups = new Groups(consumers);
        this.delays = new Delays(this, effects, loop);
        this.pace = new Pace(loop);
        this.traffic = new Traffic(loop.nanoTime());
        this.stock = new Stock(ready, groups, pace, effects, account);
        this.departures = new Departures(this, ready, stock, expirations, logged, effects, loop, account);
        this.settlements = new Settlements(
                this, ready, stock, departures, expirations, consumers, groups, refusals, logged, traffic, effects,
                loop);
        this.deliveries = new Deliveries(
                this, ready, stock, departures, settlements, expirations, consumers, groups, refusals,
                traffic, effects, loop);
        this.capacity = new Capacity(
                options, new LengthLimit(name, virtualHost, options), ready, stock, delays, departures, expirations,
                deliveries, effects, account, loop);
        this.arrivals = new Arrivals(
                this, ready, stock, delays, capacity, departures, deliveries, expirations, consumers, pace, traffic,
                effects, loop);
        this.transits = new Transits(this, ready, stock, logged, refusals, groups, expirations);
        this.disuse = new Disuse(this, consumers, loop);
        this.slowConsumers = new SlowConsumers(
                this, ready, settlements, departures, consumers, groups, unsettled, account, effects, loop);
        capacity.tell(slowConsumers);
        account.gate().makesRoom(bytes -> effects.lettersLetGo(this, bytes));
    }

    // ---- callable from any loop

    public String name() {
        return name;
    }

    public QueueSpec spec() {
        return spec;
    }

    public QueueOptions options() {
        return options;
    }

    /** Returns the identity of the owning connection, or null. */
    public Object owner() {
        return owner;
    }

    public Loop loop() {
        return loop;
    }

    /** Returns the account in which publishers reserve capacity before they enqueue. */
    public Account account() {
        return account;
    }

    /** Returns whether the queue is exclusive to another connection. */
    public boolean lockedFor(Object client) {
        return options.exclusive() && owner != client;
    }

    @Override
    public String toString() {
        return "queue '" + name + "' in vhost '" + virtualHost + "'";
    }

    /** Returns an id that is unique in this process and in the journal's history; 0 without a journal. */
    public long id() {
        return id;
    }

    /** Returns whether the queue and its persistent messages survive a restart. */
    public boolean isLogged() {
        return survives;
    }


    /** Makes the queue durable and enables paging. Call before {@link #start}. */
    public void logged(long number) {
        numbered(number);
        survives = true;
    }

    /** Assigns the id under which messages are paged to the journal. Call before {@link #start}. */
    public void numbered(long number) {
        id = number;
        paging = new Paging(this, ready, effects, loop);
        expirations.include(paging);
        settlements.include(paging);
        deliveries.include(paging);
        capacity.include(paging);
        arrivals.include(paging);
    }

    /** Adds the recovered messages. Call before {@link #start}. */
    public void restore(RecoveredMessages messages) {
        loop.assertCurrent();
        logged.restore(messages);
        for (int level = 0; level < ready.levels(); level++) {
            Backlog backlog = messages.level(level);
            if (backlog != null) {
                stock.restored(backlog, messages.expiring(level));
                account.stored(backlog.sizeBytes(), backlog.size());
                paging.restore(level, backlog);
            }
        }
        for (Delayed entry : messages.delayed()) {
            account.stored(entry.sizeBytes(), 1);
        }
        delays.restore(messages.delayed());
        effects.delayed(delays.size());
        effects.changed(0, ready.size(), 0);
    }

    /** Applies new address limits, also to existing messages and blocked producers. */
    public void limits(AddressLimits limits) {
        loop.assertCurrent();
        if (!removed) {
            slowConsumers.limits().own(limits);
            capacity.makeRoom(0, 0);
            limitMemory(limits);
        }
    }

    /** Applies new slow-consumer settings, also to existing consumers; null disables detection. */
    public void consumerRule(ConsumerRule rule, SubscriptionKind kind) {
        loop.assertCurrent();
        if (!removed) {
            slowConsumers.rule(rule, kind);
            capacity.makeRoom(0, 0);
        }
    }

    /** Detects slow consumers and applies the policy. Call once per check period. */
    public void checkConsumers() {
        loop.assertCurrent();
        slowConsumers.check();
    }

    /** Returns the slow-consumer settings, or null. */
    public ConsumerRule consumerRule() {
        loop.assertCurrent();
        return slowConsumers.rule();
    }

    private void limitMemory(AddressLimits limits) {
        boolean pages = limits.policy() == FullPolicy.PAGE;
        pageLimits(pages ? limits.maxBytes() : AddressLimits.NONE, pages ? limits.maxMessages() : AddressLimits.NONE);
    }

    /** Starts the queue's timers and enforces its limits. */
    public void start() {
        loop.assertCurrent();
        used();
        // A recovered queue may exceed its limits: they may be lower now, unrecorded drops are back, and unsettled
        // messages are ready again. Trim before clients connect, so that the result depends only on the journal.
        capacity.fit();
        expirations.watchBacklog();
        delays.arm();
        limitMemory(slowConsumers.limits().own());
    }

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
        slowConsumers.prepareMeasures();
        return consumers.all().stream().map(this::sample).toList();
    }

    /**
     * A consumer's statistics at one point in time.
     *
     * @param measure null without slow-consumer settings
     * @param slowMillis how long it has been slow; negative if it is not
     */
    public record ConsumerSample(
            Object identity, String connection, String tag, int unsettledMessages, long settledMessages,
            SlowConsumer.Measure measure, long slowMillis) {}

    private ConsumerSample sample(QueueConsumer consumer) {
        return new ConsumerSample(
                consumer, consumer.client().toString(), consumer.spec().tag(), consumer.unsettled(),
                consumer.settledMessages(), slowConsumers.measureNow(consumer), slowConsumers.slowMillis(consumer));
    }

    public int unsettled() {
        return settlements.unsettled();
    }

    public int ready() {
        return ready.size();
    }

    /** Returns the number of scheduled messages. */
    public int delayed() {
        return delays.size();
    }

    /** Returns the size of the scheduled messages, counted like {@link #readyBytes}. */
    public long delayedBytes() {
        return delays.sizeBytes();
    }

    long unsettledBytes() {
        return settlements.unsettledBytes();
    }

    /** Returns the number of ready messages in memory. */
    public int residentMessages() {
        return paging == null ? ready.resident() : paging.resident();
    }

    public long residentBytes() {
        return paging == null ? ready.residentBytes() : paging.residentBytes();
    }

    /** Returns the size of all ready messages: header, body and {@link Message#OVERHEAD_BYTES} each. */
    public long readyBytes() {
        return ready.sizeBytes();
    }

    /** Restarts the {@code x-expires} timer. */
    public void used() {
        disuse.begins();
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
        return arrivals.enqueue(message, position, share, reserved, producer);
    }

    /** Releases a dead-lettered message from the account once it has been enqueued elsewhere or dropped. */
    public void departed(Message message) {
        departures.left(message);
    }


    void loadEnded() {
        if (removed) {
            return;
        }
        deliveries.loadEnded();
        capacity.dropOverflow();
        expirations.watchBacklog();
    }

    /** Resumes expiry and dispatch. */
    public void deadLettersGoOn() {
        loop.assertCurrent();
        if (!removed) {
            expirations.watchBacklog();
            deliveries.serveGets();
            deliveries.dispatch();
        }
    }

    public void memoryRecovered() {
        loop.assertCurrent();
        if (!removed) {
            deliveries.readAhead();
            deliveries.dispatch();
        }
    }

    /** Limits resident plus unsettled messages, counted like {@link #readyBytes}; -1 means unlimited. */
    public void pageLimits(long maxResidentBytes, long maxResidentMessages) {
        loop.assertCurrent();
        if (paging != null && !removed) {
            paging.limits(maxResidentBytes, maxResidentMessages);
            deliveries.readAhead();
        }
    }

    public boolean hasTooMuch() {
        return paging != null && !removed && paging.hasTooMuch();
    }

    /** Pages out excess messages within the budget; returns whether it finished. */
    public boolean pageOut(PageSlice slice) {
        loop.assertCurrent();
        if (paging == null || removed) {
            return true;
        }
        boolean all = paging.pageOut(slice);
        expirations.watchBacklog();
        return all;
    }

    /** Paging loses the publisher's identity, which no-local consumers need. */
    boolean pagesTransient() {
        return !consumers.needPublisher();
    }

    /** Returns the position up to which messages may have been delivered; the caller must journal it. */
    public long takeDelivered() {
        return logged.takeDelivered();
    }

    /** Sets capacity aside for {@link #enqueuePromised} or {@link #withdraw}; returns the error, or null. */
    public BrokerError promise(List<Message> messages) {
        loop.assertCurrent();
        return removed ? null : capacity.promise(messages);
    }

    /** Cancels a {@link #promise}. */
    public void withdraw(List<Message> messages) {
        loop.assertCurrent();
        capacity.withdraw(messages);
    }

    /** Adds a transaction's messages after a {@link #promise}; the parameters are those of {@link #enqueue}. */
    public void enqueuePromised(List<Message> messages, long[] positions, int[] shares, boolean reserved) {
        withdraw(messages);
        arrivals.enqueuePromised(messages, positions, shares, reserved);
    }

    /** Adds a consumer; returns the error, or null on success. */
    public BrokerError subscribe(QueueConsumer consumer) {
        loop.assertCurrent();
        if (removed) {
            return new BrokerError.NotFound(Kind.QUEUE, name, virtualHost);
        }
        boolean notAlone = consumers.take() || options.singleActiveConsumer();
        if (!consumer.browses() && (consumers.hasExclusive() || consumer.spec().exclusive() && notAlone)) {
            return new BrokerError.ExclusiveUse(name, virtualHost);
        }
        hadConsumers |= !consumer.browses();
        if (!consumer.browses()) {
            consumer.queuePaused(paused);
        }
        consumers.add(consumer);
        slowConsumers.added(consumer);
        effects.changed(1, 0, 0);
        disuse.stop();
        return null;
    }

    /** Starts dispatch to a new consumer. Separate from {@link #subscribe} so that the response is sent first. */
    public void startDeliveries(QueueConsumer consumer) {
        loop.assertCurrent();
        deliveries.reoffer(consumer);
    }

    /** Removes a consumer; its deliveries stay unsettled. */
    public void cancel(QueueConsumer consumer) {
        loop.assertCurrent();
        if (!consumers.remove(consumer)) {
            consumer.end();
            return;
        }
        end(consumer);
        effects.changed(-1, 0, 0);
        boolean goes = slowConsumers.removed(consumer);
        if (!consumers.take()) {
            pace.release();
        }
        if (goes || !consumers.take() && !consumer.browses() && options.autoDelete() && hadConsumers) {
            remove();
            return;
        }
        used();
        deliveries.dispatch();
    }

    /** Cancels a consumer on the broker's initiative; returns false if it had already ended. */
    public boolean revoke(QueueConsumer consumer) {
        boolean there = !consumer.hasEnded();
        cancel(consumer);
        return there;
    }

    private void end(QueueConsumer consumer) {
        if (consumer.settles()) {
            effects.underWay(consumer.unwrittenBytes(), 0);
        }
        consumer.end();
        refusals.ended(consumer, ready);
        groups.ended(consumer);
        consumer.returnUnused(loop);
    }

    Groups groups() {
        return groups;
    }

    Refusals refusals() {
        return refusals;
    }

    /** Sets the total number of deliveries that a consumer may receive, counted from its start. */
    public void limit(QueueConsumer consumer, long deliveries) {
        loop.assertCurrent();
        consumer.limit(deliveries);
        this.deliveries.reoffer(consumer);
    }

    /**
     * Delivers the available messages up to the consumer's limit, then discards its remaining credit unless the limit
     * was set again meanwhile. The callback always runs afterwards, on this loop.
     */
    public void drain(QueueConsumer consumer, Runnable answer) {
        loop.assertCurrent();
        deliveries.drain(consumer, answer);
    }

    /** Grants shared credit to a consumer. */
    public void grant(QueueConsumer consumer, int messages) {
        loop.assertCurrent();
        deliveries.grant(consumer, messages);
    }

    /** Reopens a consumer's window by the bytes written to its socket. */
    public void written(QueueConsumer consumer, long bytes) {
        assert loop.isCurrent();
        deliveries.written(consumer, bytes);
        slowConsumers.looked(consumer);
    }

    /** Marks another consumer's unsettled message as undeliverable to this consumer. */
    public void refuse(QueueConsumer consumer, QueueEntry entry) {
        loop.assertCurrent();
        if (entry.queue == this && !removed) {
            refusals.refused(entry, consumer);
        }
    }

    /** Pauses or resumes one consumer. */
    public void pause(QueueConsumer consumer, Consumer.Pause pause) {
        loop.assertCurrent();
        consumer.pause(pause);
        deliveries.reoffer(consumer);
    }

    /** Pauses or resumes deliveries on an operator's request. Browsers are not affected. */
    public void pauseDeliveries(boolean pauses) {
        loop.assertCurrent();
        if (removed || paused == pauses) {
            return;
        }
        paused = pauses;
        if (pauses) {
            pace.release(); // paused consumers would never end the throttling
        }
        for (QueueConsumer consumer : List.copyOf(consumers.all())) {
            if (!consumer.browses()) {
                consumer.queuePaused(pauses);
                deliveries.reoffer(consumer);
            }
        }
    }

    public boolean isPaused() {
        return paused;
    }

    public QueueFigures figures() {
        loop.assertCurrent();
        long oldest = Ages.oldestKnownMillis(ready);
        return new QueueFigures(
                ready.size(), ready.sizeBytes(), unsettled(), unsettledBytes(), delayed(), delayedBytes(),
                residentMessages(), residentBytes(), consumers.size(),
                oldest == Long.MAX_VALUE ? -1 : Math.max(0, loop.currentTimeMillis() - oldest), paused,
                traffic.look(loop.nanoTime()));
    }

    /** Delivers one message to a one-off consumer or runs {@code ifEmpty}; asynchronously after a page-in. */
    public void get(QueueConsumer taker, Runnable ifEmpty) {
        loop.assertCurrent();
        taker.end();
        used();
        if (paused && !taker.operates()) {
            ifEmpty.run();
            return;
        }
        deliveries.get(taker, ifEmpty);
    }

    /** Drops the ready and scheduled messages and returns their number. */
    public long purge() {
        loop.assertCurrent();
        return purge(false);
    }

    private long purge(boolean gone) {
        long count = delays.discard(gone);
        effects.delayed((int) -count);
        if (paging != null) {
            long bytes = paging.waitingBytes();
            int waiting = paging.discard(gone);
            account.left(loop, bytes, waiting);
            effects.changed(0, -waiting, 0);
            count += waiting;
        }
        for (QueueEntry entry = ready.first(); entry != null; entry = ready.first()) {
            stock.remove(entry);
            departures.ended(entry, gone, null);
            count++;
        }
        stock.cleared();
        logged.cleared();
        refusals.cleared();
        deliveries.cleared();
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
        if (ifEmpty && ready.size() + delays.size() > 0) {
            return new BrokerError.NotEmpty(name, virtualHost);
        }
        remove();
        return null;
    }

    /** Deletes the queue, dropping its messages and cancelling its consumers. */
    public void remove() {
        loop.assertCurrent();
        if (removed) {
            return;
        }
        pace.release();
        slowConsumers.stop(SlowConsumer.End.GONE);
        effects.removed(this);
        removed = true;
        account.end();
        purge(true);
        expirations.stop();
        disuse.stop();
        for (QueueConsumer consumer : new ArrayList<>(consumers.all())) {
            consumers.remove(consumer);
            end(consumer);
            effects.changed(-1, 0, 0);
            ConsumerSink sink = consumer.sink();
            loop.send(consumer.clientLoop(), () -> sink.cancelled("queue '" + name + "' was deleted"));
        }
    }

    void settling(Completion completion) {
        effects.settling(completion);
    }

    void settled(QueueEntry entry, Outcome outcome, Completion completion, boolean committed) {
        assert loop.isCurrent();
        QueueConsumer consumer = entry.consumer;
        boolean stays = settlements.settled(entry, outcome, completion, committed);
        if (removed) {
            return;
        }
        deliveries.dispatch();
        slowConsumers.looked(consumer);
        capacity.dropOverflow();
        if (stays && paging != null) {
            paging.trim();
        }
    }


    Arrivals arrivals() {
        return arrivals;
    }

    Deliveries deliveries() {
        return deliveries;
    }

    Transits transits() {
        return transits;
    }

    Departures departures() {
        return departures;
    }

    LoggedMessages logged() {
        return logged;
    }

    /** See {@link LoggedMessages#buried}. */
    public long buried(long position) {
        return logged.buried(position);
    }


    void expired(QueueEntry entry) {
        departures.leave(entry, Death.Reason.EXPIRED);
    }

    boolean hasExpiring() {
        return stock.expires();
    }

    // ---- checkpoints and compaction

    /** Returns the state to checkpoint; null if the queue is not journaled or was deleted. */
    public QueueSnapshot snapshot() {
        loop.assertCurrent();
        return survives && !removed ? QueueSnapshot.of(id, logged, delays.logged()) : null;
    }

    /** Reports the positions of its messages in {@code [lowest, highest]} that {@code candidate} accepts. */
    public void findPositions(long lowest, long highest, LongPredicate candidate, LongConsumer found) {
        loop.assertCurrent();
        logged.findPositions(lowest, highest, candidate, found);
        delays.findPositions(lowest, highest, candidate, found);
    }

    /** Updates positions after compaction; {@code relocation} returns a negative value for an unmoved record. */
    public void move(long lowest, long highest, LongUnaryOperator where, Backlog.Moved moved) {
        loop.assertCurrent();
        logged.move(lowest, highest, where, (from, to, share) -> {
            if (paging != null) {
                paging.moved(from, to);
            }
            refusals.moved(from, to);
            moved.moved(from, to, share);
        });
        delays.move(lowest, highest, where, moved);
    }
}
