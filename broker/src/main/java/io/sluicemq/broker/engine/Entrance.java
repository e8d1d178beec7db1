package io.sluicemq.broker.engine;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Admits, blocks, rejects or drops the requests of one session, or the dead-lettered messages of one virtual host on
 * one loop. Capacity is reserved in all accounts or none; if one is full, its policy applies. Blocked requests wait in
 * their producer's {@link Lane}. Owned by the submitting loop.
 *
 * <p>Invariant: a request with no predecessor is waiting at an account's gate, or is about to.
 */
@LoopOwned
final class Entrance {

    private final LoopContext context;
    private final String name;
    /** Keyed by the identity of the ordering scope: a producer, a transaction or a dead-letter source queue. */
    private final Map<Object, Lane> lanes = new LinkedHashMap<>(0);
    private final boolean internal;
    private long nextSequence;

    /** @param internal whether the requests are the broker's own, which gates serve before producers */
    Entrance(LoopContext context, String name, boolean internal) {
        this.context = context;
        this.name = name;
        this.internal = internal;
    }

    LoopContext context() {
        return context;
    }

    String name() {
        return name;
    }

    boolean isInternal() {
        return internal;
    }

    /** Whether no request is blocked. */
    boolean isIdle() {
        return lanes.isEmpty();
    }

    /** Whether an earlier request with the same key is blocked on one of the targets. */
    boolean mustFollow(Object key, QueueProxy[] targets) {
        Lane own = lanes.get(key);
        return own != null && own.covers(targets);
    }

    /** Submits a request. Requests with the same {@code key} stay in order per target queue. */
    void enter(Arrival arrival, Object key) {
        enter(arrival, key, context.loop.nanoTime());
    }

    /** Submits a request whose block timeout started at {@code sinceNanos}. */
    void enter(Arrival arrival, Object key, long sinceNanos) {
        arrival.waitsSince(nextSequence++, sinceNanos);
        if (!lanes.isEmpty() && mustFollow(key, arrival.targets())) {
            Lane own = lanes.get(key);
            Waiter waiter = new Waiter(this, own, key, arrival);
            own.add(waiter);
            waiter.begin(own.first(waiter).account());
            return;
        }
        Account lacking = settle(arrival, null);
        if (lacking != null) {
            Lane own = lanes.get(key);
            if (own == null) {
                own = new Lane(sinceNanos);
                lanes.put(key, own);
                if (!internal) {
                    context.holds.begin();
                }
            }
            Waiter waiter = new Waiter(this, own, key, arrival);
            own.add(waiter);
            waiter.begin(lacking);
            if (waiter.mayTry()) {
                waiter.waitAt(lacking);
            }
        }
    }

    /**
     * Retries a blocked request and then its successors. Those that still lack capacity wait at a gate.
     *
     * @param pool capacity granted by a gate, or null
     */
    void letIn(Waiter first, Account.Pool pool) {
        ArrayDeque<Waiter> due = new ArrayDeque<>();
        due.add(first);
        for (Waiter next = due.pollFirst(); next != null; next = due.pollFirst()) {
            if (!next.mayTry()) {
                continue; // its session closed while earlier requests were admitted
            }
            Lane lane = next.lane();
            Arrival arrival = next.arrival();
            QueueProxy[] targets = arrival.targets();
            // The request stays at the head until admitted, so re-entrant submissions queue behind it.
            next.entering(true);
            Account lacking = settle(arrival, pool);
            next.entering(false);
            if (lacking == null) {
                ends(next, targets, due);
            } else {
                if (targets != arrival.targets()) {
                    lane.leave(next, leftOut(targets, arrival.targets()), due);
                }
                if (next == first && pool != null) {
                    next.grantedInVain(lacking);
                } else {
                    next.waitAt(lacking);
                }
            }
        }
        if (pool != null) {
            pool.close(context.loop);
        }
    }

    private void ends(Waiter waiter, QueueProxy[] targets, ArrayDeque<Waiter> due) {
        Lane lane = waiter.lane();
        if (lane.waiters().contains(waiter)) { // false if the session closed during admission
            lane.leave(waiter, targets, due);
            lane.remove(waiter);
            if (lane.isEmpty()) {
                lanes.remove(waiter.key());
                ended(lane);
            }
        }
        waiter.end();
    }

    private void ended(Lane lane) {
        if (!internal) {
            context.holds.end(context.loop.nanoTime() - lane.sinceNanos());
        }
    }

    private static QueueProxy[] leftOut(QueueProxy[] before, QueueProxy[] after) {
        List<QueueProxy> kept = List.of(after);
        return Arrays.stream(before).filter(target -> !kept.contains(target)).toArray(QueueProxy[]::new);
    }

    void heldTooLong(Waiter late) {
        Account account = late.account();
        ArrayDeque<Waiter> due = new ArrayDeque<>();
        ends(late, late.arrival().targets(), due);
        late.arrival().heldTooLong(account);
        due.forEach(next -> letIn(next, null));
    }

    /** Admits, rejects or drops the request and returns null, or returns the account on which it must block. */
    Account settle(Arrival arrival, Account.Pool pool) {
        while (true) {
            Account lacking = arrival.reserve(context.loop, pool);
            if (lacking == null) {
                arrival.admitted();
                return null;
            }
            switch (Arrival.policy(lacking)) {
                case DROP -> arrival.dropFor(lacking);
                case FAIL -> {
                    context.tally.refusedByPolicy++;
                    lacking.refusedByPolicy();
                    arrival.refused(lacking.full());
                    return null;
                }
                case BLOCK, PAGE, RING -> {
                    if (arrival.everFits(lacking)) {
                        if (arrival.makesRoomIn(lacking)) {
                            continue;
                        }
                        return lacking;
                    }
                    context.tally.refusedByPolicy++;
                    lacking.refusedByPolicy();
                    arrival.refused(lacking.tooLarge(arrival.bytesIn(lacking), arrival.messagesIn(lacking)));
                    return null;
                }
            }
        }
    }

    /** Rejects all blocked requests, reporting a timeout of {@code nanos}. */
    void giveUp(long nanos) {
        for (Waiter waiter : waiting()) {
            if (waiter.isEntering() || !waiting(waiter.key()).contains(waiter)) {
                continue;
            }
            ArrayDeque<Waiter> due = new ArrayDeque<>();
            ends(waiter, waiter.arrival().targets(), due);
            waiter.arrival().refused(waiter.account().noRoomWithin(nanos));
            due.forEach(next -> letIn(next, null));
        }
    }

    void withdraw(Object key) {
        for (Waiter waiter : List.copyOf(waiting(key))) {
            ArrayDeque<Waiter> due = new ArrayDeque<>();
            ends(waiter, waiter.arrival().targets(), due);
            waiter.arrival().dropped();
            due.forEach(next -> letIn(next, null));
        }
    }

    /** The blocked requests with this key, in submission order. */
    Collection<Waiter> waiting(Object key) {
        Lane own = lanes.get(key);
        return own == null ? List.of() : own.waiters();
    }

    List<Waiter> waiting() {
        List<Waiter> all = new ArrayList<>();
        lanes.values().forEach(lane -> all.addAll(lane.waiters()));
        return all;
    }

    /** Cancels all blocked requests and returns their number. */
    int close() {
        int dropped = 0;
        List<Waiter> ended = waiting().stream().filter(each -> !each.isEntering()).toList();
        lanes.values().forEach(lane -> {
            lane.clear();
            ended(lane);
        });
        lanes.clear();
        // Unblock all requests before running their callbacks, which may re-enter.
        ended.forEach(Waiter::end);
        for (Waiter waiter : ended) {
            waiter.arrival().dropped();
            dropped++;
        }
        return dropped;
    }
}
