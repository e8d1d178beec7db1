package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/**
 * Records which messages must not be redelivered to which consumers (AMQP 1.0 {@code undeliverable-here}). A mark
 * survives paging and ends with its consumer. {@link QueueConsumer#refusals} counts a live consumer's marks.
 */
@LoopOwned
final class Refusals {

    private static final QueueConsumer[] NONE = {};

    private final Consumers consumers;
    /** The marks of paged messages, by position. */
    private final Map<Long, QueueConsumer[]> waiting = new HashMap<>(0);

    Refusals(Consumers consumers) {
        this.consumers = consumers;
    }

    void refused(QueueEntry entry, QueueConsumer consumer) {
        if (consumer.hasEnded() || entry.isRefusedBy(consumer)) {
            return;
        }
        QueueConsumer[] others = entry.refusers == null ? NONE : live(entry.refusers);
        QueueConsumer[] all = Arrays.copyOf(others, others.length + 1);
        all[others.length] = consumer;
        entry.refusers = all;
        consumers.refuses(consumer, 1);
    }

    private static QueueConsumer[] live(QueueConsumer[] all) {
        int count = 0;
        QueueConsumer[] live = new QueueConsumer[all.length];
        for (QueueConsumer each : all) {
            if (!each.hasEnded()) {
                live[count++] = each;
            }
        }
        return count == all.length ? all : Arrays.copyOf(live, count);
    }

    void gone(QueueEntry entry) {
        forgive(entry.refusers);
        entry.refusers = null;
    }

    private void forgive(QueueConsumer[] all) {
        for (QueueConsumer each : all) {
            consumers.refuses(each, -1);
        }
    }

    void pagedOut(QueueEntry entry, long place) {
        if (entry.refusers != null) {
            waiting.put(Backlog.position(place), entry.refusers);
            entry.refusers = null;
        }
    }

    /** Returns the consumers that refused the paged message at this location or pinned key; null if none. */
    QueueConsumer[] of(long place) {
        return waiting.isEmpty() ? null : waiting.get(Backlog.position(place));
    }

    void loaded(QueueEntry entry, long place) {
        if (!waiting.isEmpty()) {
            entry.refusers = waiting.remove(Backlog.position(place));
        }
    }

    void left(long position) {
        if (!waiting.isEmpty()) {
            QueueConsumer[] all = waiting.remove(position);
            if (all != null) {
                forgive(all);
            }
        }
    }

    void moved(long from, long to) {
        if (!waiting.isEmpty()) {
            QueueConsumer[] all = waiting.remove(from);
            if (all != null) {
                waiting.put(to, all);
            }
        }
    }

    void cleared() {
        waiting.values().forEach(this::forgive);
        waiting.clear();
    }

    /** Removes a consumer's marks from ready messages. Those on unsettled messages are removed lazily. */
    void ended(QueueConsumer consumer, PriorityMessages ready) {
        if (consumer.refusals == 0) {
            return;
        }
        for (int level = 0; level < ready.levels(); level++) {
            ready.forEachResident(level, entry -> {
                if (entry.isRefusedBy(consumer)) {
                    QueueConsumer[] live = live(entry.refusers);
                    entry.refusers = live.length == 0 ? null : live;
                }
            });
        }
        waiting.replaceAll((position, all) -> live(all));
        waiting.values().removeIf(all -> all.length == 0);
    }
}
