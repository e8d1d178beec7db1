package io.sluicemq.broker.queue;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/**
 * A queue's consumers and their dispatch order: highest priority first, round-robin within a priority, or only the
 * single active consumer. A consumer with no matching message leaves the rotation until one may exist. {@code grouped}
 * parameters mean that message groups make every consumer filter. Owned by the queue's loop.
 */
final class Consumers {

    private static final class Rank {
        final int priority;
        final ArrayDeque<QueueConsumer> line = new ArrayDeque<>();

        Rank(int priority) {
            this.priority = priority;
        }
    }

    private final boolean singleActive;
    private final List<QueueConsumer> all = new ArrayList<>();
    private final List<Rank> ranks = new ArrayList<>(1);
    private QueueConsumer active;
    /** Index after the consumer served last; filtering consumers rejoin the rotation from here. */
    private int turn;
    private int filtering;
    private int browsing;
    private int sharing;
    private int noLocal;

    Consumers(boolean singleActive) {
        this.singleActive = singleActive;
    }

    int size() {
        return all.size();
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    List<QueueConsumer> all() {
        return all;
    }

    boolean take() {
        return all.size() > browsing;
    }

    boolean takeAll() {
        return all.size() > filtering;
    }

    boolean hasExclusive() {
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i).spec().exclusive() && !all.get(i).browses()) {
                return true;
            }
        }
        return false;
    }

    /** Returns false for a standby consumer of a single-active-consumer queue. */
    boolean takesPart(QueueConsumer consumer) {
        return !singleActive || consumer == active || consumer.browses();
    }

    boolean shareCredit() {
        return sharing > 0;
    }

    /** Returns the single active consumer, or null. */
    QueueConsumer active() {
        return active;
    }

    void add(QueueConsumer consumer) {
        all.add(consumer);
        if (consumer.filters()) {
            filtering++;
        }
        if (consumer.browses()) {
            browsing++;
        }
        if (consumer.spec().noLocal()) {
            noLocal++;
        }
        if (consumer.spec().sharedCredit()) {
            sharing++;
        }
        if (singleActive && active == null && !consumer.browses()) {
            active = consumer;
        }
        offer(consumer);
    }

    boolean remove(QueueConsumer consumer) {
        int index = all.indexOf(consumer);
        if (index < 0) {
            return false;
        }
        all.remove(index);
        if (index < turn) {
            turn--;
        }
        if (consumer.filters()) {
            filtering--;
        }
        if (consumer.browses()) {
            browsing--;
        }
        if (consumer.spec().noLocal()) {
            noLocal--;
        }
        if (consumer.spec().sharedCredit()) {
            sharing--;
        }
        if (consumer.inLine) {
            rank(consumer.spec().priority()).line.remove(consumer);
            consumer.inLine = false;
        }
        if (consumer == active) {
            active = null;
            for (QueueConsumer next : all) {
                if (!next.browses() && (active == null || next.spec().priority() > active.spec().priority())) {
                    active = next;
                }
            }
            if (active != null) {
                offer(active);
            }
        }
        return true;
    }

    /** Adds a consumer to the rotation if it can take a message and is not already there. */
    void offer(QueueConsumer consumer) {
        consumer.mayFind = true;
        if (!consumer.inLine && consumer.canTake() && takesPart(consumer)) {
            consumer.inLine = true;
            rank(consumer.spec().priority()).line.addLast(consumer);
        }
    }

    /** Returns the consumer at a zero-based offset in round-robin order. */
    QueueConsumer inTurn(int number) {
        return all.get((turn + number) % all.size());
    }

    void served(QueueConsumer consumer, boolean allFilter) {
        if (filtering > 0 || allFilter) {
            turn = all.indexOf(consumer) + 1;
        }
    }

    boolean needPublisher() {
        return noLocal > 0;
    }

    void refuses(QueueConsumer consumer, int difference) {
        boolean before = consumer.filters();
        consumer.refusals += difference;
        if (before == consumer.filters() || consumer.hasEnded()) {
            return;
        }
        if (before) {
            filtering--;
            // It may have left the rotation because nothing matched.
            offer(consumer);
        } else {
            filtering++;
            consumer.outlook().restart();
        }
    }

    boolean filter() {
        return filtering > 0;
    }

    /** Offers a new message to filtering consumers; if {@code reading}, skips those that the read will wake. */
    void offerFiltering(boolean allFilter, boolean reading) {
        if (filtering > 0 || allFilter) {
            for (int i = 0; i < all.size(); i++) {
                QueueConsumer consumer = inTurn(i);
                if ((allFilter || consumer.filters()) && !(reading && consumer.waits())) {
                    offer(consumer);
                }
            }
        }
    }

    /** Offers a requeued message to filtering consumers, whose cursors may have passed it. */
    void cameBack(QueueEntry entry, int level, boolean allFilter) {
        if (filtering > 0 || allFilter) {
            for (int i = 0; i < all.size(); i++) {
                QueueConsumer consumer = inTurn(i);
                if (allFilter || consumer.filters()) {
                    // A browser may have seen it already.
                    if (!consumer.browses() && consumer.wants(entry)) {
                        consumer.outlook().cameBack(level, entry.sequence);
                    }
                    offer(consumer);
                }
            }
        }
    }

    /** Makes consumers rescan after a message group has lost its owner. */
    void lookAgain() {
        for (int i = 0; i < all.size(); i++) {
            QueueConsumer consumer = inTurn(i);
            if (!consumer.browses()) {
                consumer.outlook().restart();
                offer(consumer);
            }
        }
    }

    /** Called when message groups start or stop making unfiltered consumers scan. */
    void lookDifferently() {
        for (int i = 0; i < all.size(); i++) {
            QueueConsumer consumer = inTurn(i);
            if (!consumer.filters()) {
                consumer.outlook().restart();
                offer(consumer);
            }
        }
    }

    /** Removes and returns the next consumer that can take a message, optionally only a filtering one; or null. */
    QueueConsumer next(boolean filtering) {
        for (int i = 0; i < ranks.size(); i++) {
            ArrayDeque<QueueConsumer> line = ranks.get(i).line;
            for (int left = line.size(); left > 0; left--) {
                QueueConsumer consumer = line.pollFirst();
                if (filtering && !consumer.filters()) {
                    line.addLast(consumer);
                    continue;
                }
                consumer.inLine = false;
                if (consumer.canTake() && takesPart(consumer)) {
                    return consumer;
                }
            }
        }
        return null;
    }

    private Rank rank(int priority) {
        int at = 0;
        while (at < ranks.size() && ranks.get(at).priority > priority) {
            at++;
        }
        if (at == ranks.size() || ranks.get(at).priority != priority) {
            ranks.add(at, new Rank(priority));
        }
        return ranks.get(at);
    }
}
