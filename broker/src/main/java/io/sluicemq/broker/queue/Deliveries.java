package io.sluicemq.broker.queue;

import io.sluicemq.api.Death;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.List;

/**
 * Dispatches a queue's ready messages to consumers, browsers and gets, and completes drain requests. Dispatch stops
 * while too many dead-lettered messages are blocked.
 *
 * <p>While a message is ready, no matching consumer has capacity, unless it awaits shared credit or a page-in. A
 * consumer on the same loop may re-enter this class; that work is done before {@link #dispatch} returns.
 */
@LoopOwned
final class Deliveries {

    private record WaitingGet(QueueConsumer taker, Runnable ifEmpty) {}

    private final Queue queue;
    private final PriorityMessages ready;
    private final Stock stock;
    private final Departures departures;
    private final Settlements settlements;
    private final Expirations expirations;
    private final Consumers consumers;
    private final Groups groups;
    private final Refusals refusals;
    private final Traffic traffic;
    private final QueueEffects effects;
    private final Loop loop;
    private final ArrayDeque<WaitingGet> gets = new ArrayDeque<>(0);
    private final Drains drains = new Drains(this);
    private Scans scans;
    private Paging paging;
    private boolean dispatching;
    private boolean dispatchAgain;

    Deliveries(
            Queue queue, PriorityMessages ready, Stock stock, Departures departures, Settlements settlements,
            Expirations expirations, Consumers consumers, Groups groups, Refusals refusals, Traffic traffic,
            QueueEffects effects, Loop loop) {
        this.queue = queue;
        this.ready = ready;
        this.stock = stock;
        this.departures = departures;
        this.settlements = settlements;
        this.expirations = expirations;
        this.consumers = consumers;
        this.groups = groups;
        this.refusals = refusals;
        this.traffic = traffic;
        this.effects = effects;
        this.loop = loop;
        include(null);
    }

    void include(Paging messages) {
        paging = messages;
        scans = new Scans(queue, this, ready, effects, loop, messages);
    }


    /** Delivers until there are no ready messages or no consumers with capacity. */
    void dispatch() {
        if (dispatching) {
            // Re-entered by a consumer on this loop; the outer call continues.
            dispatchAgain = true;
            return;
        }
        if (departures.tooManyLettersWait()) {
            drains.check();
            return; // resumed when the dead-letter backlog shrinks
        }
        dispatching = true;
        scans.begin();
        try {
            do {
                dispatchAgain = false;
                while (dispatchOne()) {}
            } while (dispatchAgain || scans.read());
        } finally {
            dispatching = false;
        }
        if (ready.size() > 0) {
            readAhead();
            askForCredit();
        } else if (!gets.isEmpty()) {
            serveGets(); // the messages they waited for are gone
        }
        drains.check();
    }

    void dispatchNew() {
        consumers.offerFiltering(groups.anyReady(), scans.isReading());
        dispatch();
    }

    /** Dispatches a newly paged message, which only filtering consumers can take out of order. */
    void dispatchNewInLog() {
        if (consumers.filter()) {
            consumers.offerFiltering(false, scans.isReading());
            dispatch();
        }
    }

    private boolean dispatchOne() {
        boolean nextIsHere = ready.first() != null;
        boolean allFilter = groups.anyReady();
        if (!nextIsHere && (ready.size() == 0 || !allFilter && !consumers.filter())) {
            return false;
        }
        QueueConsumer consumer = consumers.next(!nextIsHere && !allFilter);
        if (consumer == null) {
            return false;
        }
        boolean filters = consumer.filters() || allFilter;
        QueueEntry entry = filters ? nextFor(consumer) : nextUnexpired();
        if (entry == null) {
            if (!filters) {
                // All resident messages had expired; keep the consumer available for the next page-in.
                consumers.offer(consumer);
            }
            // A filtering consumer rejoins the rotation after the next enqueue or read.
            consumer.mayFind &= !filters || consumer.waits();
            return true;
        }
        if (consumer.browses()) {
            show(entry, consumer);
            consumers.offer(consumer);
            return true;
        }
        QueueConsumer taker = groups.chosen(entry, consumer);
        take(entry, taker);
        consumers.offer(taker);
        consumers.offer(consumer);
        entry.deliver(loop);
        return true;
    }

    private QueueEntry nextUnexpired() {
        QueueEntry entry = ready.first();
        if (stock.expires()) {
            long now = loop.currentTimeMillis();
            while (entry != null && isExpired(entry, now)) {
                departures.leave(entry, Death.Reason.EXPIRED);
                entry = ready.first();
            }
        }
        return entry;
    }

    private QueueEntry nextFor(QueueConsumer consumer) {
        QueueEntry entry = scans.next(consumer);
        if (stock.expires()) {
            long now = loop.currentTimeMillis();
            while (entry != null && isExpired(entry, now)) {
                departures.leave(entry, Death.Reason.EXPIRED);
                entry = scans.next(consumer);
            }
        }
        if (entry != null) {
            consumer.outlook().passed(ready.level(entry), entry.sequence);
        }
        return entry;
    }

    boolean isExpired(QueueEntry entry) {
        return isExpired(entry, loop.currentTimeMillis());
    }

    private static boolean isExpired(QueueEntry entry, long nowMillis) {
        return entry.waited && entry.expiresAtMillis <= nowMillis;
    }

    private void askForCredit() {
        if (!consumers.shareCredit()) {
            return;
        }
        QueueConsumer active = consumers.active();
        if (active != null) {
            askForCredit(active);
            return;
        }
        List<QueueConsumer> all = consumers.all();
        for (int i = 0; i < all.size(); i++) {
            askForCredit(all.get(i));
        }
    }

    /** Skips a consumer without a match: two of them would pass the shared credit back and forth forever. */
    private void askForCredit(QueueConsumer consumer) {
        boolean looks = consumer.filters() || groups.anyReady();
        if (looks ? consumer.mayFind : ready.first() != null) {
            consumer.askForCredit(loop);
        }
    }

    void readAhead() {
        if (paging != null && hasTakers()) {
            paging.readAhead();
        }
    }

    /** Returns whether an unfiltered consumer or a get wants the head of the queue. */
    boolean hasTakers() {
        return consumers.takeAll() || !gets.isEmpty();
    }


    private void take(QueueEntry entry, QueueConsumer consumer) {
        stock.remove(entry);
        handOver(entry, consumer);
    }

    /** Assigns an entry that is not among the ready messages to a consumer. */
    private void handOver(QueueEntry entry, QueueConsumer consumer) {
        entry.taken(consumer);
        consumer.taken(entry.windowBytes());
        consumers.served(consumer, groups.anyReady());
        groups.taken(entry, consumer);
        if (consumer.settles()) {
            if (entry.refusers != null) {
                refusals.gone(entry);
            }
            departures.endedAsDelivered(entry);
            if (!consumer.hasEnded()) {
                effects.underWay(consumer.unwrittenBytes() - entry.windowBytes(), consumer.unwrittenBytes());
            }
        } else {
            settlements.awaits(entry);
        }
        expirations.left(entry);
        traffic.out();
        effects.delivered(entry.redelivered);
    }

    /** Delivers a new message to a filtering consumer that has scanned all earlier ones, avoiding a page-out. */
    boolean giveBeforeOthers(
            Message message, int level, long position, int share, long expiresAt, boolean waited) {
        if (!consumers.filter() || groups.anyReady() && consumers.takeAll()
                || waited && expiresAt <= loop.currentTimeMillis()
                || dispatching || paging == null || departures.tooManyLettersWait()
                || ready.resident() == 0 && !ready.waitsInLog(level)) {
            return false;
        }
        QueueEntry entry = new QueueEntry(queue, message, ready.nextSequence(level), expiresAt);
        entry.waited = waited;
        dispatching = true;
        QueueConsumer taker = scans.takerOf(entry, level, consumers);
        dispatching = false;
        if (taker != null) {
            ready.takeSequence(level);
            entry.position = position;
            entry.share = share;
            effects.stored(message);
            handOver(entry, taker);
            entry.deliver(loop);
        }
        if (dispatchAgain) {
            dispatch();
        }
        return taker != null;
    }

    /** Prevents a read in flight from overtaking a message that was requeued into the paged index. */
    void cameBackInLog(int level, long sequence) {
        scans.cameBack(level, sequence);
    }

    void cleared() {
        scans.cleared();
        serveGets();
        drains.check();
    }

    /** Serves the gets and drains that were waiting for a cancelled page-in. */
    void readingStopped() {
        serveGets();
        readAhead();
        drains.check();
    }

    void loadEnded() {
        serveGets();
        // Consumers without a resident match may have been waiting for this read.
        dispatchNew();
    }


    boolean canTake(QueueConsumer consumer) {
        return consumer.canTake() && consumers.takesPart(consumer) && !departures.tooManyLettersWait();
    }

    void offer(QueueConsumer consumer) {
        if (!consumer.hasEnded()) {
            consumers.offer(consumer);
        }
    }

    /** Runs an action that delivers messages, guarded against re-entrant dispatch. */
    void present(Runnable presentation) {
        dispatching = true;
        try {
            presentation.run();
        } finally {
            dispatching = false;
        }
    }

    void scanned() {
        if (!queue.isRemoved()) {
            dispatch();
        }
    }

    /** Delivers an entry that was extracted from the paged index. */
    void giveFromLog(QueueEntry entry, QueueConsumer consumer) {
        stock.left(entry);
        handOver(entry, consumer);
        entry.deliver(loop);
    }

    /** Delivers a copy to a browser. */
    void show(QueueEntry entry, QueueConsumer consumer) {
        QueueEntry copy = entry.copy();
        copy.taken(consumer);
        consumer.taken(copy.windowBytes());
        effects.underWay(consumer.unwrittenBytes() - copy.windowBytes(), consumer.unwrittenBytes());
        effects.delivered(false);
        copy.deliver(loop);
    }


    /** Dispatches to a consumer that may have gained capacity. */
    void reoffer(QueueConsumer consumer) {
        if (!consumer.hasEnded() && !queue.isRemoved()) {
            consumers.offer(consumer);
            dispatch();
        }
    }

    void grant(QueueConsumer consumer, int messages) {
        consumer.grant(messages);
        if (queue.isRemoved() || consumer.hasEnded()) {
            consumer.returnUnused(loop);
            return;
        }
        reoffer(consumer);
        // Another consumer of the same client may need the unused credit.
        if (!consumer.waits()) {
            consumer.returnUnused(loop);
        }
    }

    void written(QueueConsumer consumer, long bytes) {
        if (consumer.hasEnded()) {
            return;
        }
        consumer.written(bytes);
        if (consumer.settles()) {
            effects.underWay(consumer.unwrittenBytes() + bytes, consumer.unwrittenBytes());
        }
        reoffer(consumer);
    }


    void drain(QueueConsumer consumer, Runnable answer) {
        drains.add(
                consumer, paging == null ? 0 : paging.loaded() + ready.size() - ready.resident(),
                consumer.filters() ? ready.nextSequences() : null, answer);
        reoffer(consumer);
        drains.check();
    }

    /**
     * Returns whether a draining consumer has received everything that is available to it.
     *
     * @param enoughLoaded the page-in count that covers all messages present when the drain began
     * @param ends for a filtering consumer, each level's next sequence number at that time; otherwise null
     */
    boolean isDrained(QueueConsumer consumer, long enoughLoaded, long[] ends) {
        if (queue.isRemoved()) {
            return true;
        }
        if (dispatching) {
            return false; // checked again when dispatch ends
        }
        if (ready.size() == 0 || !consumer.wantsMore() || !consumers.takesPart(consumer)
                || departures.tooManyLettersWait()) {
            return true;
        }
        // With an open window it has already received every resident match.
        if (consumer.waits() && consumer.isWindowOpen()) {
            return !consumer.outlook().pauses && !paging.mayScan() || ends != null && consumer.outlook().isBehind(ends);
        }
        return consumer.isWindowOpen()
                && (paging == null || !paging.isLoading() || paging.loaded() >= enoughLoaded);
    }


    /** Delivers the first ready message or runs {@code ifEmpty}; asynchronously if a page-in is needed. */
    void get(QueueConsumer taker, Runnable ifEmpty) {
        gets.add(new WaitingGet(taker, ifEmpty));
        serveGets();
    }

    /** Completes the pending gets whose result is known. */
    void serveGets() {
        while (!gets.isEmpty()) {
            boolean removed = queue.isRemoved();
            if (!removed && departures.tooManyLettersWait()) {
                return; // resumed when the dead-letter backlog shrinks
            }
            QueueEntry entry = removed ? null : nextUnexpired();
            if (entry == null && !removed && ready.size() > 0) {
                paging.readAhead();
                return;
            }
            WaitingGet next = gets.poll();
            if (entry == null) {
                next.ifEmpty.run();
            } else {
                take(entry, next.taker);
                entry.remaining = ready.size();
                entry.deliver(loop);
            }
        }
    }
}
