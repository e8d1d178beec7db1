package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.producer.Wait;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import java.util.AbstractCollection;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One producer's part of the line. Order is preserved per {@linkplain AdmissionRequest#orderKeys key}, not across keys:
 * a request has no predecessor once it is first for all its keys. Owned by the producer's loop.
 *
 * <p>Consecutive requests with the same keys form a {@link Run}, so that the cost of a further one does not depend on
 * the number of its queues. Invariant: a run's predecessor count is the number of keys for which it is not first.
 */
@LoopOwned
final class ProducerWaitQueue extends AbstractCollection<AdmissionRequest> {

    /** The most requests whose demand is combined in one gate ticket. */
    private static final int MAX_BATCH = 256;

    private final Object producer;
    private final Set<Run> runs = new LinkedHashSet<>(2);
    private final Map<Object, ArrayDeque<Run>> byKey = new MixedKeyMap<>();
    private int size;
    /** When the first request that blocks the producer arrived; empty while there has been none. */
    private OptionalLong blockedSinceNanos = OptionalLong.empty();

    /** Requests with the same keys, in order. Only the first can be without a predecessor. */
    final class Run {
        private final ArrayDeque<AdmissionRequest> requests = new ArrayDeque<>(2);
        private Object[] keys;
        private int predecessors;
        /** The condition that last blocked a request of this run; initially that of its predecessor. */
        private UnmetCondition cause;
        /** Null until the first request has no predecessor and has failed a condition. */
        private @Nullable BlockedRequest blocked;
        /** Shared by the requests that have a predecessor. */
        private @Nullable Wait behind;

        private Run(Object[] keys, UnmetCondition cause) {
            this.keys = keys;
            this.cause = cause;
        }

        ProducerWaitQueue waitQueue() {
            return ProducerWaitQueue.this;
        }

        boolean hasPredecessor(AdmissionRequest request) {
            return predecessors > 0 || requests.peekFirst() != request;
        }

        /** Returns the request that this run waits for, which may be its own first one. */
        AdmissionRequest head() {
            return headRun().requests.getFirst();
        }

        private Run headRun() {
            Run first = this;
            for (int i = 0; first.predecessors > 0;) {
                Run head = requireNonNull(byKey.get(first.keys[i])).getFirst();
                i = head == first ? i + 1 : 0;
                first = head;
            }
            return first;
        }

        UnmetCondition cause() {
            return headRun().cause;
        }

        @Nullable
        BlockedRequest blocked(AdmissionRequest request) {
            return requests.peekFirst() == request ? blocked : null;
        }

        void setBlocked(BlockedRequest first, UnmetCondition unmet) {
            blocked = first;
            if (unmet.condition().blocksProducer()) {
                cause = unmet;
            }
        }

        void setBehind(UnmetCondition unmet, long sinceNanos) {
            if (behind == null) {
                behind = unmet.toWait(sinceNanos);
            }
        }

        @Nullable
        Wait waitOf(AdmissionRequest request) {
            return blocked(request) instanceof BlockedRequest first ? first.currentWait() : behind;
        }
    }

    ProducerWaitQueue(Object producer) {
        this.producer = producer;
    }

    Object producer() {
        return producer;
    }

    OptionalLong blockedSinceNanos() {
        return blockedSinceNanos;
    }

    void markBlocked(long sinceNanos) {
        blockedSinceNanos = OptionalLong.of(sinceNanos);
    }

    @Override
    public int size() {
        return size;
    }

    /** Returns the requests of each key in order. */
    @Override
    public Iterator<AdmissionRequest> iterator() {
        Iterator<Run> remaining = runs.iterator();
        return new Iterator<>() {
            private Iterator<AdmissionRequest> current = Collections.emptyIterator();

            @Override
            public boolean hasNext() {
                return current.hasNext() || remaining.hasNext();
            }

            @Override
            public AdmissionRequest next() {
                if (!current.hasNext()) {
                    current = remaining.next().requests.iterator();
                }
                return current.next();
            }
        };
    }

    /** Whether a request waits under one of the keys. */
    boolean covers(Object[] orderKeys) {
        for (Object key : orderKeys) {
            if (byKey.containsKey(key)) {
                return true;
            }
        }
        return false;
    }

    /** Appends a request, and returns the one before it in its run, or null. */
    @Nullable
    AdmissionRequest append(AdmissionRequest request, Object[] orderKeys, UnmetCondition unmet) {
        Run run = lastRunWith(orderKeys);
        if (run == null) {
            run = new Run(orderKeys, unmet);
            runs.add(run);
            for (Object key : orderKeys) {
                ArrayDeque<Run> fifo = byKey.computeIfAbsent(key, _ -> new ArrayDeque<>(2));
                run.predecessors += fifo.isEmpty() ? 0 : 1;
                fifo.addLast(run);
            }
            run.cause = run.cause();
        }
        AdmissionRequest previous = run.requests.peekLast();
        run.requests.addLast(request);
        request.setRun(run);
        size++;
        return previous;
    }

    private @Nullable Run lastRunWith(Object[] orderKeys) {
        Run last = orderKeys.length == 0 ? null : lastUnder(orderKeys[0]);
        return last != null && Arrays.equals(last.keys, orderKeys)
                && Arrays.stream(orderKeys).allMatch(key -> lastUnder(key) == last) ? last : null;
    }

    private @Nullable Run lastUnder(Object key) {
        return byKey.get(key) instanceof ArrayDeque<Run> fifo ? fifo.getLast() : null;
    }

    /** Removes a request, and adds those that are left without a predecessor to {@code ready}. */
    void remove(AdmissionRequest request, Collection<AdmissionRequest> ready) {
        Run run = requireNonNull(request.run());
        boolean wasHead = !run.hasPredecessor(request);
        run.requests.remove(request);
        request.setRun(null);
        size--;
        if (run.requests.isEmpty()) {
            runs.remove(run);
            dequeue(run, run.keys, ready);
        } else if (wasHead) {
            run.blocked = null;
            ready.add(run.requests.getFirst());
        }
    }

    /** Gives up a request's place at the queues that the drop policy has removed, unless its run still needs it. */
    void releaseDropped(AdmissionRequest request, Collection<AdmissionRequest> ready) {
        Run run = requireNonNull(request.run());
        if (run.requests.size() == 1) {
            List<QueueProxy> targets = List.of(request.targets());
            Predicate<Object> dropped = key -> key instanceof QueueProxy queue && !targets.contains(queue);
            dequeue(run, Arrays.stream(run.keys).filter(dropped).toArray(), ready);
            run.keys = Arrays.stream(run.keys).filter(dropped.negate()).toArray();
        }
    }

    private void dequeue(Run run, Object[] orderKeys, Collection<AdmissionRequest> ready) {
        for (Object key : orderKeys) {
            ArrayDeque<Run> fifo = requireNonNull(byKey.get(key));
            boolean wasFirst = fifo.peekFirst() == run;
            fifo.remove(run);
            if (fifo.isEmpty()) {
                byKey.remove(key);
            } else if (wasFirst && --fifo.getFirst().predecessors == 0) {
                ready.add(fifo.getFirst().requests.getFirst());
            }
        }
    }

    /** The bytes and messages wanted by {@code first} and, for a queue account, by a batch of its successors. */
    long[] demand(AdmissionRequest first, CapacityAccount account) {
        long[] demand = {first.wantedBytes(account), first.wantedMessages(account)};
        for (QueueProxy target : first.targets()) {
            if (target.queue().account() == account) {
                Object[] keys = requireNonNull(first.run()).keys;
                requireNonNull(byKey.get(byKey.containsKey(target) ? target : keys[keys.length - 1])).stream()
                        .flatMap(run -> run.requests.stream()).limit(MAX_BATCH).filter(each -> each != first)
                        .forEach(each -> {
                            demand[0] += each.bytesFor(target);
                            demand[1] += each.messagesFor(target);
                        });
            }
        }
        return demand;
    }

    /** Returns a request without a predecessor, and those on whose behalf it waits. */
    Stream<AdmissionRequest> representedBy(AdmissionRequest head) {
        return runs.stream().filter(run -> run.head() == head).flatMap(run -> run.requests.stream());
    }
}
