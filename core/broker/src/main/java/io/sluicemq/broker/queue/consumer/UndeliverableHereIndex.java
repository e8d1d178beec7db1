package io.sluicemq.broker.queue.consumer;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Records which messages must not be redelivered to which consumers (AMQP 1.0 {@code undeliverable-here}). A mark
 * survives paging and ends with its consumer. {@link QueueConsumer#refusals} counts a live consumer's marks.
 */
@LoopOwned
public final class UndeliverableHereIndex {

    private static final QueueConsumer[] NONE = {};
    private static final long PAGED_MARK_BYTES = 88;

    private final QueueConsumers consumers;
    /** The marks of paged messages, by position. */
    private final Map<Long, QueueConsumer[]> paged = new HashMap<>(0);

    public UndeliverableHereIndex(QueueConsumers consumers) {
        this.consumers = consumers;
    }

    public void add(QueueEntry entry, QueueConsumer consumer) {
        if (consumer.hasEnded() || entry.isRefusedBy(consumer)) {
            return;
        }
        QueueConsumer[] others = entry.refusedBy() == null ? NONE : live(entry.refusedBy());
        QueueConsumer[] all = Arrays.copyOf(others, others.length + 1);
        all[others.length] = consumer;
        entry.setRefusedBy(all);
        consumers.addRefusals(consumer, 1);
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

    public void onRemoved(QueueEntry entry) {
        release(requireNonNull(entry.refusedBy()));
        entry.setRefusedBy(null);
    }

    private void release(QueueConsumer[] all) {
        for (QueueConsumer each : all) {
            consumers.addRefusals(each, -1);
        }
    }

    public void onPagedOut(QueueEntry entry, long location) {
        if (entry.refusedBy() != null) {
            paged.put(PagedIndex.position(location), entry.refusedBy());
            entry.setRefusedBy(null);
        }
    }

    /** Returns the consumers that refused the paged message at this location or pinned key; null if none. */
    public QueueConsumer @Nullable [] of(long location) {
        return paged.isEmpty() ? null : paged.get(PagedIndex.position(location));
    }

    public void onPagedIn(QueueEntry entry, long location) {
        if (!paged.isEmpty()) {
            entry.setRefusedBy(paged.remove(PagedIndex.position(location)));
        }
    }

    public void onPagedRemoved(long position) {
        if (!paged.isEmpty()) {
            QueueConsumer[] all = paged.remove(position);
            if (all != null) {
                release(all);
            }
        }
    }

    public void onMoved(long from, long to) {
        if (!paged.isEmpty()) {
            QueueConsumer[] all = paged.remove(from);
            if (all != null) {
                paged.put(to, all);
            }
        }
    }

    public void onPurged() {
        paged.values().forEach(this::release);
        paged.clear();
    }

    /** Removes a consumer's marks from ready messages. Those on unsettled messages are removed lazily. */
    public void onConsumerEnded(QueueConsumer consumer, ReadyMessages ready) {
        if (consumer.refusals() == 0) {
            return;
        }
        for (int level = 0; level < ready.levels(); level++) {
            ready.forEachResident(level, entry -> {
                if (entry.isRefusedBy(consumer)) {
                    QueueConsumer[] live = live(requireNonNull(entry.refusedBy()));
                    entry.setRefusedBy(live.length == 0 ? null : live);
                }
            });
        }
        paged.replaceAll((position, all) -> live(all));
        paged.values().removeIf(all -> all.length == 0);
    }

    /** Estimates the heap that the marks of paged messages use. */
    public long pagedBytes() {
        return PAGED_MARK_BYTES * paged.size();
    }
}
