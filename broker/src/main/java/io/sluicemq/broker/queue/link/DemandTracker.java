package io.sluicemq.broker.queue.link;

import io.sluicemq.api.link.QueueDemand;
import io.sluicemq.api.link.QueueWatchSpec;
import io.sluicemq.api.link.QueueWatchSpec.Detail;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.ReadyMessages;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/** Reports a queue's demand to its watchers at the end of each iteration in which it changed. */
@LoopOwned
public final class DemandTracker {

    /** How long a polling client counts as demand. */
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Called on the queue's loop. */
    public interface Watcher {
        QueueWatchSpec spec();

        /** Reports the demand, or null if the queue was deleted. */
        void report(QueueDemand demand);
    }

    private static final class WatchState {
        final Watcher watcher;
        final QueueWatchSpec spec;
        long consumed;
        QueueDemand reported;

        WatchState(Watcher watcher) {
            this.watcher = watcher;
            this.spec = watcher.spec();
        }
    }

    /** Stays active for {@link #POLL_NANOS} after each request. */
    private final class RecentPoll {
        private Loop.Timer timer;
        private long untilNanos;

        void renew() {
            untilNanos = queue.loop().nanoTime() + POLL_NANOS;
            if (timer == null) {
                check();
                onChanged();
            }
        }

        private void check() {
            long remaining = untilNanos - queue.loop().nanoTime();
            timer = remaining > 0 ? queue.loop().schedule(remaining, this::check) : null;
            if (timer == null) {
                onPollEnded.run();
            }
        }

        boolean isActive() {
            return timer != null;
        }
    }

    private final QueueContext queue;
    private final boolean durable;
    private final ReadyMessages ready;
    private final QueueConsumers consumers;
    private final Runnable onPollEnded;
    private final List<WatchState> watches = new ArrayList<>(1);
    private final RecentPoll gets = new RecentPoll();
    private final RecentPoll drains = new RecentPoll();
    private int lastMessageBytes = 16 << 10;
    private boolean scheduled;

    DemandTracker(
            QueueContext queue, boolean durable, ReadyMessages ready, QueueConsumers consumers, Runnable onPollEnded) {
        this.queue = queue;
        this.durable = durable;
        this.ready = ready;
        this.consumers = consumers;
        this.onPollEnded = onPollEnded;
    }

    public void add(Watcher watcher) {
        if (queue.isRemoved()) {
            watcher.report(null);
        } else {
            watches.add(new WatchState(watcher));
            onChanged();
        }
    }

    public void remove(Watcher watcher) {
        watches.removeIf(each -> each.watcher.equals(watcher));
        onChanged();
    }

    void onRemoved() {
        watches.forEach(each -> each.watcher.report(null));
        watches.clear();
    }

    public void onGet() {
        gets.renew();
    }

    public void onDrain() {
        drains.renew();
    }

    boolean hasRecentGet() {
        return gets.isActive();
    }

    public void onDispatched(QueueEntry entry) {
        lastMessageBytes = entry.windowBytes();
        for (int i = 0; i < watches.size(); i++) {
            WatchState watch = watches.get(i);
            watch.consumed += via(entry.consumer, watch.spec) == null ? 0 : 1;
        }
        onChanged();
    }

    public void onChanged() {
        if (!scheduled && !watches.isEmpty()) {
            scheduled = true;
            queue.loop().atIterationEnd(this::report);
        }
    }

    private void report() {
        scheduled = false;
        int upstreams = 0;
        for (WatchState watch : watches) {
            upstreams += watch.spec.detail() == Detail.CAPACITY && hasDemand(watch.spec) ? 1 : 0;
        }
        for (WatchState watch : List.copyOf(watches)) {
            if (!queue.isRemoved() && (watch.reported == null || watch.spec.detail() != Detail.EXISTENCE)) {
                QueueDemand now = measure(watch, upstreams);
                if (watch.reported == null || differs(watch.reported, now, watch.spec.detail())) {
                    watch.reported = now;
                    watch.watcher.report(now);
                }
            }
        }
    }

    private static boolean differs(QueueDemand before, QueueDemand now, Detail detail) {
        if (detail == Detail.CAPACITY && now.hasDemand()) {
            return !before.equals(now);
        }
        return before.hasDemand() != now.hasDemand()
                || !before.selectors().equals(now.selectors())
                || !before.via().equals(now.via());
    }

    /** Returns the nodes that a consumer's demand came through, or null if it does not count for this watch. */
    private static List<String> via(QueueConsumer consumer, QueueWatchSpec spec) {
        if (consumer.linkRule instanceof ForwardingRule rule) {
            List<String> via = rule.via;
            return via.isEmpty() || via.size() >= spec.maxHops() || via.contains(spec.peerNode()) ? null : via;
        }
        return consumer.browses() ? null : List.of();
    }

    private boolean hasDemand(QueueWatchSpec spec) {
        return gets.isActive() || consumers.all().stream().anyMatch(consumer -> via(consumer, spec) != null);
    }

    private QueueDemand measure(WatchState watch, int upstreams) {
        boolean takesAll = gets.isActive();
        List<String> nearest = takesAll ? List.of() : null;
        long free = takesAll || drains.isActive() ? 1 : 0;
        long candidates = takesAll ? ready.size() : 0;
        Set<String> selectors = new TreeSet<>();
        for (QueueConsumer consumer : consumers.all()) {
            List<String> via = via(consumer, watch.spec);
            if (via == null || !consumers.isEligible(consumer)) {
                continue;
            }
            nearest = nearest == null || via.size() < nearest.size() ? via : nearest;
            free += consumer.freeCredit(lastMessageBytes);
            candidates = Math.max(candidates, unexamined(consumer));
            if (consumer.spec().filter() == null) {
                takesAll = true;
            } else {
                selectors.add(consumer.spec().filter().text());
            }
        }
        return new QueueDemand(
                durable,
                nearest != null,
                takesAll ? List.of() : List.copyOf(selectors),
                nearest == null ? List.of() : nearest,
                free,
                watch.consumed,
                candidates,
                upstreams);
    }

    /** Returns an upper bound of the ready messages that match a consumer. */
    private long unexamined(QueueConsumer consumer) {
        if (!consumer.filters()) {
            return ready.size();
        }
        long count = 0;
        for (int level = 0; level < ready.levels(); level++) {
            long present = ready.resident(level) + (ready.hasPaged(level) ? ready.paged(level).size() : 0L);
            count += Math.min(present, ready.nextSequence(level) - consumer.cursor().next(level));
        }
        return count;
    }
}
