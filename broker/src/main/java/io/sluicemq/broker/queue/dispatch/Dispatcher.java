package io.sluicemq.broker.queue.dispatch;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.checkpoint.JournaledMessages;
import io.sluicemq.broker.queue.consumer.MessageGroups;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.consumer.UndeliverableHereIndex;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.expiry.ExpiryScheduler;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.index.UnackedMessages;
import io.sluicemq.broker.queue.paging.PagedEntryMapper;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.DequeueHandler;
import io.sluicemq.broker.queue.pending.PendingMessages;
import io.sluicemq.broker.queue.pending.RateMeter;
import java.util.List;

/**
 * Dispatches a queue's ready messages to consumers, browsers and gets, and completes drain requests. Dispatch stops
 * while too many dead-lettered messages are blocked.
 *
 * <p>While a message is ready, no matching consumer has capacity, unless it awaits shared credit or a page-in. A
 * consumer on the same loop may re-enter this class; that work is done before {@link #dispatch} returns.
 */
@LoopOwned
public final class Dispatcher {

    private final QueueContext queue;
    private final ReadyMessages ready;
    private final PendingMessages pending;
    private final DequeueHandler dequeue;
    private final ExpiryScheduler expiry;
    private final QueueConsumers consumers;
    private final MessageGroups groups;
    private final UndeliverableHereIndex undeliverable;
    private final RateMeter rates;
    private final Loop loop;
    private final UnackedMessages unacked;
    private final JournaledMessages journaled;
    private final PagedEntryMapper mapper;
    private final PendingGets gets;
    private final ConsumerDrainTracker drains = new ConsumerDrainTracker(this);
    private final ConsumerMemoryTracker consumerMemory;
    /** Null if the queue has no selector. */
    private final DeferredSelector selector;

    private SelectorScanner scanner;
    private QueuePager pager;
    private boolean dispatching;
    private boolean dispatchAgain;
    private boolean suspended;
    /** Whether consumers keep unused shared credit until the current page-in ends. */
    private boolean creditRetained;

    public Dispatcher(
            QueueContext queue, ReadyMessages ready, PendingMessages pending, DequeueHandler dequeue,
            ExpiryScheduler expiry, QueueConsumers consumers, MessageGroups groups,
            UndeliverableHereIndex undeliverable, RateMeter rates, UnackedMessages unacked,
            JournaledMessages journaled, PagedEntryMapper mapper) {
        this.queue = queue;
        this.ready = ready;
        this.pending = pending;
        this.dequeue = dequeue;
        this.expiry = expiry;
        this.consumers = consumers;
        this.groups = groups;
        this.undeliverable = undeliverable;
        this.rates = rates;
        this.loop = queue.loop();
        this.unacked = unacked;
        this.journaled = journaled;
        this.mapper = mapper;
        this.gets = new PendingGets(queue, ready, pending, dequeue, this);
        this.consumerMemory = new ConsumerMemoryTracker(queue, consumers, this::dispatch);
        this.selector = queue.options().filter() == null
                ? null
                : new DeferredSelector(queue, ready, dequeue, this::onReadCompleted);
        enablePaging(null);
    }

    public void enablePaging(QueuePager messages) {
        pager = messages;
        scanner = new SelectorScanner(queue, this, ready, messages, mapper, groups);
    }

    /** Suspends deliveries while ready messages may be obsolete. Call {@link #onReadCompleted} after resuming. */
    public void suspend(boolean suspend) {
        suspended = suspend;
    }

    public boolean isSuspended() {
        return suspended;
    }

    /** Delivers until there are no ready messages or no consumers with capacity. */
    public void dispatch() {
        queue.onDemandChanged();
        if (dispatching) {
            // Re-entered by a consumer on this loop; the outer call continues.
            dispatchAgain = true;
            return;
        }
        if (suspended || dequeue.isDeadLetterBacklogFull()) {
            drains.check();
            return; // resumed when the dead-letter backlog shrinks
        }
        dispatching = true;
        scanner.resetBudget();
        try {
            do {
                dispatchAgain = false;
                while (!suspended && dispatchOne()) {}
                if (gets.isScanning()) {
                    serveGets();
                }
            } while (dispatchAgain || scanner.read());
        } finally {
            dispatching = false;
        }
        if (ready.size() > 0) {
            readAhead();
            requestCredit();
        } else if (!gets.isEmpty()) {
            serveGets(); // the messages they waited for are gone
        }
        drains.check();
    }

    public void dispatchNew() {
        consumers.offerFiltering(groups.anyReady(), scanner.isReading());
        dispatch();
    }

    /** Dispatches a newly paged message, which only filtering consumers can take out of order. */
    public void dispatchNewPaged() {
        // All consumers filter while a delayed group may occupy the resident messages.
        if (consumers.hasFiltering() || groups.anyDelayed()) {
            consumers.offerFiltering(groups.anyDelayed(), scanner.isReading());
            dispatch();
        }
    }

    private boolean dispatchOne() {
        boolean headResident = head() != null;
        boolean grouped = groups.anyReady();
        if (!headResident && (ready.size() == 0 || !grouped && !consumers.hasFiltering())) {
            return false;
        }
        QueueConsumer consumer = consumers.next(!headResident && !grouped);
        if (consumer == null) {
            return false;
        }
        boolean filters = consumer.filters() || grouped;
        QueueEntry entry = filters ? nextFor(consumer) : nextUnexpired();
        if (entry == null) {
            if (!filters) {
                // All resident messages had expired; keep the consumer available for the next page-in.
                consumers.offer(consumer);
            }
            // A filtering consumer rejoins the rotation after the next enqueue or read.
            consumer.mayMatch &= !filters || consumer.isScanPending();
            return true;
        }
        if (!filters && !(consumer.linkRule == null ? consumer.canReceive(entry) : consumer.matches(entry))) {
            consumers.startScanning(consumer);
            return true;
        }
        if (consumer.browses()) {
            deliverCopy(entry, consumer);
            consumers.offer(consumer);
            return true;
        }
        QueueConsumer receiver = groups.chooseConsumer(entry, consumer);
        if (receiver == null) {
            consumers.offer(consumer);
            return true;
        }
        take(entry, receiver);
        consumers.offer(receiver);
        consumers.offer(consumer);
        entry.deliver(loop);
        return true;
    }

    private QueueEntry head() {
        return selector == null ? ready.first() : selector.firstMatch();
    }

    /** Returns whether dispatch waits for the queue's selector to be evaluated. */
    public boolean awaitsSelector() {
        return selector != null && selector.isWaiting();
    }

    QueueEntry nextUnexpired() {
        QueueEntry entry = head();
        if (pending.hasExpiring()) {
            long now = loop.currentTimeMillis();
            while (entry != null && isExpired(entry, now)) {
                dequeue.evict(entry, DeadLetterEvent.Reason.EXPIRED);
                entry = head();
            }
        }
        return entry;
    }

    QueueEntry nextFor(QueueConsumer consumer) {
        QueueEntry entry = scanner.next(consumer);
        if (pending.hasExpiring()) {
            long now = loop.currentTimeMillis();
            while (entry != null && isExpired(entry, now)) {
                dequeue.evict(entry, DeadLetterEvent.Reason.EXPIRED);
                entry = scanner.next(consumer);
            }
        }
        if (entry != null) {
            consumer.cursor().markScanned(ready.level(entry), entry.sequence);
        }
        return entry;
    }

    boolean isExpired(QueueEntry entry) {
        return isExpired(entry, loop.currentTimeMillis());
    }

    private static boolean isExpired(QueueEntry entry, long nowMillis) {
        return entry.waited && entry.expiresAtMillis <= nowMillis;
    }

    private void requestCredit() {
        if (!consumers.hasSharedCredit()) {
            return;
        }
        QueueConsumer active = consumers.active();
        if (active != null) {
            requestCredit(active);
            return;
        }
        List<QueueConsumer> all = consumers.all();
        for (int i = 0; i < all.size(); i++) {
            requestCredit(all.get(i));
        }
    }

    /** Skips a consumer without a match: two of them would pass the shared credit back and forth forever. */
    private void requestCredit(QueueConsumer consumer) {
        boolean scans = consumer.filters() || groups.anyReady();
        boolean headAvailable = ready.first() != null || pager != null && pager.readsHeadOnDemand();
        if (scans ? consumer.mayMatch : headAvailable && !awaitsSelector()) {
            consumer.requestCredit(loop);
        }
    }

    public void readAhead() {
        if (pager != null && hasDemand()) {
            pager.readAhead();
        }
    }

    private boolean hasDemand() {
        return consumers.hasUnfiltered() || needsHead();
    }

    /** Returns whether a get needs the first message, or the queue's selector, which discards only at the head. */
    public boolean needsHead() {
        return !gets.isEmpty() || selector != null && consumers.hasNonBrowsing() && !consumers.hasUnfiltered();
    }

    private void take(QueueEntry entry, QueueConsumer consumer) {
        pending.remove(entry);
        assign(entry, consumer);
    }

    /** Assigns an entry that is not among the ready messages to a consumer. */
    void assign(QueueEntry entry, QueueConsumer consumer) {
        entry.assignTo(consumer);
        consumer.onDelivered(entry.windowBytes());
        consumerMemory.onDelivered(consumer, entry.message, pager != null);
        consumers.onDelivered(consumer, groups.anyReady());
        groups.onDelivered(entry, consumer);
        if (consumer.isPresettled()) {
            if (entry.refusedBy != null) {
                undeliverable.onRemoved(entry);
            }
            dequeue.removePresettled(entry);
            consumerMemory.updateInFlight(consumer);
        } else {
            awaitAck(entry);
        }
        expiry.onRemoved(entry);
        queue.onDispatched(entry);
        rates.countOut();
        queue.metrics().onDelivered(entry.redelivered);
    }

    private void awaitAck(QueueEntry entry) {
        entry.slot = entry.consumer.writtenBytes() + entry.consumer.unwrittenBytes();
        unacked.add(entry);
        queue.metrics().addCounts(0, 0, 1);
        if (entry.isJournaled() && journaled.onDelivered(entry)) {
            queue.journal().recordDelivered();
        }
    }

    /** Delivers a new message to a filtering consumer that has scanned all earlier ones, avoiding a page-out. */
    public boolean tryDispatchDirectly(
            Message message, int level, long position, int share, long expiresAt, boolean waited) {
        if (!consumers.hasFiltering() || groups.anyReady() && consumers.hasUnfiltered()
                || waited && expiresAt <= loop.currentTimeMillis()
                || queue.options().lastValueKey() != null
                || dispatching || pager == null || dequeue.isDeadLetterBacklogFull()
                || ready.resident() == 0 && !ready.hasPaged(level)) {
            return false;
        }
        QueueEntry entry = new QueueEntry(queue, message, ready.nextSequence(level), expiresAt);
        entry.waited = waited;
        dispatching = true;
        QueueConsumer receiver = scanner.findReceiver(entry, level, consumers);
        dispatching = false;
        if (receiver != null) {
            ready.takeSequence(level);
            entry.position = position;
            entry.share = share;
            queue.memory().retain(message);
            assign(entry, receiver);
            entry.deliver(loop);
        }
        if (dispatchAgain) {
            dispatch();
        }
        return receiver != null;
    }

    /** Prevents a read in flight from overtaking a message that was requeued into the paged index. */
    void onRequeuedPaged(int level, long sequence) {
        scanner.onRequeued(level, sequence);
    }

    public void onPurged() {
        scanner.onPurged();
        serveGets();
        returnRetainedCredit();
        drains.check();
    }

    /** Serves the gets and drains that were waiting for a cancelled page-in. */
    public void onReadCancelled() {
        serveGets();
        readAhead();
        returnRetainedCredit();
        drains.check();
    }

    public void onReadCompleted() {
        serveGets();
        // Consumers without a resident match may have been waiting for this read.
        dispatchNew();
        returnRetainedCredit();
    }

    boolean canTake(QueueConsumer consumer) {
        return (gets.isNext(consumer) || consumer.canTake() && consumers.isEligible(consumer))
                && !suspended
                && !dequeue.isDeadLetterBacklogFull();
    }

    void offer(QueueConsumer consumer) {
        if (!consumer.hasEnded()) {
            consumers.offer(consumer);
        }
    }

    /** Runs an action that delivers messages, guarded against re-entrant dispatch. */
    void whileDispatching(Runnable action) {
        dispatching = true;
        try {
            action.run();
        } finally {
            dispatching = false;
        }
    }

    void onScanCompleted() {
        if (!queue.isRemoved()) {
            dispatch();
        }
    }

    /** Delivers an entry that was extracted from the paged index. */
    public void deliverPaged(QueueEntry entry, QueueConsumer consumer) {
        if (gets.isNext(consumer)) {
            gets.completePaged(entry);
            return;
        }
        pending.onRemoved(entry);
        assign(entry, consumer);
        entry.deliver(loop);
    }

    /** Delivers a copy to a browser. */
    void deliverCopy(QueueEntry entry, QueueConsumer consumer) {
        QueueEntry copy = entry.copy();
        copy.assignTo(consumer);
        consumer.onDelivered(copy.windowBytes());
        consumerMemory.onDelivered(consumer, copy.message, pager != null);
        consumerMemory.updateInFlight(consumer);
        queue.metrics().onDelivered(false);
        copy.deliver(loop);
    }

    /** Dispatches to a consumer that may have gained capacity. */
    public void reoffer(QueueConsumer consumer) {
        if (!consumer.hasEnded() && !queue.isRemoved()) {
            consumers.offer(consumer);
            dispatch();
        }
    }

    public void grant(QueueConsumer consumer, int messages) {
        consumer.grant(messages);
        if (queue.isRemoved() || consumer.hasEnded()) {
            consumer.returnUnusedCredit(loop);
            return;
        }
        reoffer(consumer);
        if (pager != null && pager.isLoading() && pager.readsHeadOnDemand()) {
            creditRetained = true;
        } else if (!consumer.isScanPending()) {
            consumer.returnUnusedCredit(loop); // another consumer of the same client may need it
        }
    }

    private void returnRetainedCredit() {
        if (creditRetained && !pager.isLoading()) {
            creditRetained = false;
            for (QueueConsumer consumer : List.copyOf(consumers.all())) {
                if (!consumer.isScanPending()) {
                    consumer.returnUnusedCredit(loop);
                }
            }
        }
    }

    public void onWritten(QueueConsumer consumer, long bytes) {
        if (consumer.hasEnded()) {
            return;
        }
        consumer.onWritten(bytes);
        consumerMemory.updateInFlight(consumer);
        reoffer(consumer);
    }

    void onSettled(QueueEntry entry) {
        consumerMemory.onSettled(entry.consumer, entry.message);
    }

    public void onConsumerEnded(QueueConsumer consumer) {
        consumerMemory.onEnded(consumer);
    }

    /** Returns the number of a connection's unacknowledged messages if it may receive no more, otherwise 0. */
    public int unackedAtLimit(Object client) {
        return consumerMemory.unackedAtLimit(client);
    }

    public void drain(QueueConsumer consumer, Runnable callback) {
        drains.add(
                consumer, pager == null ? 0 : pager.loaded() + ready.size() - ready.resident(),
                consumer.filters() ? ready.nextSequences() : null, callback);
        reoffer(consumer);
        drains.check();
    }

    /**
     * Returns whether a draining consumer has received everything that is available to it.
     *
     * @param pageInTarget the page-in count that covers all messages present when the drain began
     * @param ends for a filtering consumer, each level's next sequence number at that time; otherwise null
     */
    boolean isDrained(QueueConsumer consumer, long pageInTarget, long[] ends) {
        if (queue.isRemoved()) {
            return true;
        }
        if (dispatching || suspended) {
            return false; // checked again when dispatch ends
        }
        if (ready.size() == 0 || !consumer.hasDemand() || !consumers.isEligible(consumer)
                || dequeue.isDeadLetterBacklogFull()) {
            return true;
        }
        if (awaitsSelector()) {
            return false;
        }
        // With an open window it has already received every resident match.
        if (consumer.isScanPending() && consumer.isWindowOpen()) {
            return !consumer.cursor().yielded && !pager.mayScan() || ends != null && consumer.cursor().hasReached(ends);
        }
        return consumer.isWindowOpen()
                && (pager == null || !pager.isLoading() || pager.loaded() >= pageInTarget);
    }

    /** Delivers the first ready message or runs {@code ifEmpty}; asynchronously if a page-in is needed. */
    public void get(QueueConsumer receiver, Runnable ifEmpty) {
        gets.add(receiver, ifEmpty);
        serveGets();
    }

    /** Completes the pending gets whose result is known. */
    public void serveGets() {
        gets.serve();
    }
}
