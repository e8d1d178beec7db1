package io.sluicemq.broker.engine;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;

/**
 * One producer's blocked publishes. Order is preserved per target queue, not across queues: a request may be admitted
 * once it is first for all its targets. Owned by the producer's loop.
 *
 * <p>Invariant: a {@link Waiter}'s predecessor count is the number of targets for which it is not first.
 */
@LoopOwned
final class Lane {

    /** The most requests whose demand is combined in one gate ticket. */
    private static final int MOST_AT_ONCE = 256;

    private final long sinceNanos;
    private final Set<Waiter> waiters = new LinkedHashSet<>(2);
    private final Map<QueueProxy, ArrayDeque<Waiter>> byQueue = new IdentityHashMap<>(2);

    Lane(long sinceNanos) {
        this.sinceNanos = sinceNanos;
    }

    long sinceNanos() {
        return sinceNanos;
    }

    boolean isEmpty() {
        return waiters.isEmpty();
    }

    /** In submission order. */
    Collection<Waiter> waiters() {
        return waiters;
    }

    /** Whether a request is blocked on one of the targets. */
    boolean covers(QueueProxy[] targets) {
        for (QueueProxy target : targets) {
            if (byQueue.containsKey(target)) {
                return true;
            }
        }
        return false;
    }

    void add(Waiter waiter) {
        waiters.add(waiter);
        for (QueueProxy target : waiter.arrival().targets()) {
            ArrayDeque<Waiter> line = byQueue.computeIfAbsent(target, queue -> new ArrayDeque<>(2));
            if (!line.isEmpty()) {
                waiter.moreAhead();
            }
            line.addLast(waiter);
        }
    }

    /** Removes the head request for the targets, adding requests left without a predecessor to {@code ready}. */
    void leave(Waiter waiter, QueueProxy[] targets, Queue<Waiter> free) {
        for (QueueProxy target : targets) {
            ArrayDeque<Waiter> line = byQueue.get(target);
            if (line.pollFirst() != waiter) {
                throw new IllegalStateException("admitted request was not first in line for " + target.queue());
            }
            if (line.isEmpty()) {
                byQueue.remove(target);
            } else if (line.peekFirst().lessAhead()) {
                free.add(line.peekFirst());
            }
        }
    }

    void remove(Waiter waiter) {
        waiters.remove(waiter);
    }

    void clear() {
        waiters.clear();
        byQueue.clear();
    }

    /** The bytes and messages wanted by {@code first} and, for a queue account, by a batch of its successors. */
    long[] wanted(Waiter first, Account account) {
        long[] wanted = {first.arrival().wantedBytes(account), first.arrival().wantedMessages(account)};
        if (account.kind() != Account.Kind.QUEUE) {
            return wanted;
        }
        for (QueueProxy target : first.arrival().targets()) {
            if (target.queue().account() == account) {
                int asked = 0;
                for (Waiter each : byQueue.get(target)) {
                    if (asked++ == MOST_AT_ONCE) {
                        break;
                    }
                    if (each != first) {
                        wanted[0] += each.arrival().bytesFor(target);
                        wanted[1] += each.arrival().messagesFor(target);
                    }
                }
            }
        }
        return wanted;
    }


    /** The request waiting at a gate on behalf of {@code blocked}: itself or a predecessor. */
    Waiter first(Waiter waiter) {
        Waiter first = waiter;
        while (first.isBehind()) {
            Waiter behind = first;
            for (QueueProxy target : behind.arrival().targets()) {
                Waiter head = byQueue.get(target).peekFirst();
                if (head != behind) {
                    first = head;
                    break;
                }
            }
        }
        return first;
    }
}
