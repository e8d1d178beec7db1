package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;

/**
 * One producer's blocked publishes. Order is preserved per target queue, not across queues: a request may be admitted
 * once it is first for all its {@linkplain AdmissionRequest#orderKeys keys}. Owned by the producer's loop.
 *
 * <p>Invariant: a {@link BlockedRequest}'s predecessor count is the number of keys for which it is not first.
 */
@LoopOwned
public final class ProducerWaitQueue {

    /** The most requests whose demand is combined in one gate ticket. */
    private static final int MAX_BATCH = 256;

    private final long sinceNanos;
    private final Set<BlockedRequest> requests = new LinkedHashSet<>(2);
    private final Map<Object, ArrayDeque<BlockedRequest>> byKey = new HashMap<>(2);

    ProducerWaitQueue(long sinceNanos) {
        this.sinceNanos = sinceNanos;
    }

    long sinceNanos() {
        return sinceNanos;
    }

    boolean isEmpty() {
        return requests.isEmpty();
    }

    /** In submission order. */
    Collection<BlockedRequest> requests() {
        return requests;
    }

    /** Whether a request is blocked under one of the keys. */
    boolean covers(Object[] orderKeys) {
        for (Object key : orderKeys) {
            if (byKey.containsKey(key)) {
                return true;
            }
        }
        return false;
    }

    void add(BlockedRequest blocked) {
        requests.add(blocked);
        for (Object key : blocked.orderKeys()) {
            ArrayDeque<BlockedRequest> fifo = byKey.computeIfAbsent(key, queue -> new ArrayDeque<>(2));
            if (!fifo.isEmpty()) {
                blocked.addPredecessor();
            }
            fifo.addLast(blocked);
        }
    }

    /** Removes a request for the keys, adding requests left without a predecessor to {@code ready}. */
    void dequeue(BlockedRequest blocked, Object[] orderKeys, Queue<BlockedRequest> ready) {
        for (Object key : orderKeys) {
            ArrayDeque<BlockedRequest> fifo = requireNonNull(byKey.get(key));
            if (blocked.hasPredecessor() && fifo.peekFirst() != blocked) {
                fifo.remove(blocked); // rejected while it waits behind another
                continue;
            }
            if (fifo.pollFirst() != blocked) {
                throw new IllegalStateException("admitted request was not first in line for " + key);
            }
            if (fifo.isEmpty()) {
                byKey.remove(key);
            } else if (fifo.peekFirst().removePredecessor()) {
                ready.add(fifo.peekFirst());
            }
        }
    }

    void remove(BlockedRequest blocked) {
        requests.remove(blocked);
    }

    void clear() {
        requests.clear();
        byKey.clear();
    }

    /** The bytes and messages wanted by {@code first} and, for a queue account, by a batch of its successors. */
    long[] demand(BlockedRequest first, CapacityAccount account) {
        long[] demand = {first.request().wantedBytes(account), first.request().wantedMessages(account)};
        if (account.kind() != CapacityAccount.Kind.QUEUE) {
            return demand;
        }
        for (QueueProxy target : first.request().targets()) {
            if (target.queue().account() == account) {
                Object line = byKey.containsKey(target) ? target : first.orderKeys()[first.orderKeys().length - 1];
                int count = 0;
                for (BlockedRequest each : requireNonNull(byKey.get(line))) {
                    if (count++ == MAX_BATCH) {
                        break;
                    }
                    if (each != first) {
                        demand[0] += each.request().bytesFor(target);
                        demand[1] += each.request().messagesFor(target);
                    }
                }
            }
        }
        return demand;
    }

    /** The request waiting at a gate on behalf of {@code blocked}: itself or a predecessor. */
    BlockedRequest first(BlockedRequest blocked) {
        BlockedRequest first = blocked;
        while (first.hasPredecessor()) {
            BlockedRequest behind = first;
            for (Object key : behind.orderKeys()) {
                BlockedRequest head = requireNonNull(byKey.get(key)).peekFirst();
                if (head != behind) {
                    first = head;
                    break;
                }
            }
        }
        return first;
    }
}
