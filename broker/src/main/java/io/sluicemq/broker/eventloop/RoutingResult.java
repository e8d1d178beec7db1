package io.sluicemq.broker.eventloop;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.routing.TargetQueueSet;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * The queues that a message is routed to. Immutable.
 *
 * @param journaledIds the ids of the journaled targets
 * @param isSelective whether any target filters messages; see {@link #forMessage}
 * @param isDelayed see {@link TargetQueueSet#isDelayed}
 * @param filters see {@link TargetQueueSet#filters}
 */
public record RoutingResult(QueueProxy[] targets, long[] journaledIds, boolean isSelective, boolean isDelayed,
        Map<QueueProxy, List<BindingFilter>> filters) implements PublishResult {

    public static final RoutingResult EMPTY =
            new RoutingResult(new QueueProxy[0], new long[0], false, false, Map.of());

    public static RoutingResult of(TargetQueueSet<QueueProxy> found) {
        int size = found.size();
        if (size == 0) {
            return EMPTY;
        }
        QueueProxy[] targets = new QueueProxy[size];
        for (int i = 0; i < size; i++) {
            targets[i] = found.get(i);
        }
        return filtered(targets, found.isDelayed(), found.filters());
    }

    public static RoutingResult of(QueueProxy... targets) {
        return filtered(targets, false, Map.of());
    }

    private static RoutingResult filtered(
            QueueProxy[] targets, boolean delayed, Map<QueueProxy, List<BindingFilter>> filters) {
        int journaled = 0;
        boolean selective = !filters.isEmpty();
        for (QueueProxy target : targets) {
            selective |= target.queue().options().isSelective();
            journaled += target.queue().isJournaled() ? 1 : 0;
        }
        long[] ids = new long[journaled];
        int next = 0;
        for (QueueProxy target : targets) {
            if (target.queue().isJournaled()) {
                ids[next++] = target.queue().id();
            }
        }
        return new RoutingResult(targets, ids, selective, delayed, filters);
    }

    /** Estimates the work of {@link #forMessage}, in units of {@link MessageFilter#cost}. */
    public long filterCost(Message message) {
        long cost = 0;
        for (QueueProxy target : targets) {
            MessageFilter filter = target.queue().options().filter();
            cost += filter == null ? 0 : Math.min(filter.cost(message), MessageFilter.INLINE_COST);
            for (BindingFilter each : filters.getOrDefault(target, List.of())) {
                cost += each.cost(message);
            }
        }
        return cost;
    }

    /** Applies the targets' selectors and no-local filters; {@code publisher} is the producer's client ID. */
    public RoutingResult forMessage(Message message, String publisher) {
        int count = 0;
        QueueProxy[] matching = new QueueProxy[targets.length];
        for (QueueProxy target : targets) {
            if (target.queue().options().accepts(message, publisher, targets.length)
                    && BindingFilter.anyAccepts(filters.get(target), message, targets.length)) {
                matching[count++] = target;
            }
        }
        return count == targets.length ? this : count == 0 ? EMPTY : of(Arrays.copyOf(matching, count));
    }

    /** Returns the number of binding filters that this route retains. */
    public int filterCount() {
        return filters.isEmpty() ? 0 : filters.values().stream().mapToInt(List::size).sum();
    }

    @Override
    public int queueCount() {
        return targets.length;
    }

    public int size() {
        return targets.length;
    }

    /** Whether any target requires a capacity reservation. */
    public boolean isLimited() {
        for (QueueProxy target : targets) {
            if (target.queue().account().isLimited()) {
                return true;
            }
        }
        return false;
    }

    /** Whether any target has a length limit that rejects new messages. */
    public boolean rejectsOverflow() {
        for (QueueProxy target : targets) {
            if (target.queue().options().rejectsOverflow()) {
                return true;
            }
        }
        return false;
    }

    /** Whether a memory alarm blocks the producers of any target. */
    public boolean exceedsMemoryShare() {
        for (QueueProxy target : targets) {
            if (target.queue().alarm().blocksProducers()) {
                return true;
            }
        }
        return false;
    }

    public boolean isJournaled() {
        return journaledIds.length > 0;
    }

    public List<Queue> queues() {
        return Arrays.stream(targets).map(QueueProxy::queue).toList();
    }

    /** Whether a publish must wait behind parked ones, for its turn at the journal or to preserve a queue's order. */
    public boolean mustPark(JournalBackpressure backpressure, boolean persistent) {
        if (backpressure.isParking()) {
            if (persistent && isJournaled()) {
                return true;
            }
            for (QueueProxy target : targets) {
                if (backpressure.isParkingFor(target.queue())) {
                    return true;
                }
            }
        }
        return false;
    }
}
