package io.sluicemq.broker.engine;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.Ticket;
import java.util.concurrent.TimeUnit;

/**
 * An admission request that is waiting for capacity. Owned by the submitting loop.
 *
 * <p>Invariant: a request without a predecessor is backing off or has exactly one {@link Ticket}, at a gate or in
 * flight. A request with a predecessor has no ticket.
 */
@LoopOwned
final class Waiter implements Ticket.Holder {

    private static final int MOST_ROUNDS = 64;
    private static final long ASIDE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    /** Staggers the retries of requests that back off together. */
    private static final int ASIDE_SPREAD = 7;

    private final Entrance entrance;
    private final LoopContext context;
    private final Lane lane;
    private final Object key;
    private final Arrival arrival;
    private int ahead;
    private Ticket ticket;
    /** The account that last blocked this request or, initially, its predecessor. */
    private Account account;
    private Loop.Timer limitTimer;
    private int rounds;
    private Loop.Timer aside;
    private boolean entering;
    private boolean over;

    Waiter(Entrance entrance, Lane lane, Object key, Arrival arrival) {
        this.entrance = entrance;
        this.context = entrance.context();
        this.lane = lane;
        this.key = key;
        this.arrival = arrival;
    }

    Arrival arrival() {
        return arrival;
    }

    Lane lane() {
        return lane;
    }

    Object key() {
        return key;
    }

    Account account() {
        return account;
    }

    void moreAhead() {
        ahead++;
    }

    /** Returns whether the request is now first for all its targets. */
    boolean lessAhead() {
        return --ahead == 0;
    }

    boolean isBehind() {
        return ahead > 0;
    }

    void entering(boolean now) {
        entering = now;
    }

    boolean isEntering() {
        return entering;
    }

    /** Whether the request has no predecessor and is not awaiting a gate's response. */
    boolean mayTry() {
        return !over && !entering && ahead == 0 && ticket == null;
    }


    /** Charges the request's memory and notifies its producer. */
    void begin(Account where) {
        account = where;
        long bytes = arrival.memoryBytes();
        context.messageHeld(bytes);
        context.tally.parkedMessages += arrival.publishes();
        context.tally.parkedBytes += bytes;
        arrival.waits(where);
        if (arrival.producer() != null) {
            arrival.producer().parked(where.hold(), Math.toIntExact(bytes));
        }
    }

    void end() {
        over = true;
        stopTimers();
        leaveGate();
        long bytes = arrival.memoryBytes();
        context.messageLeft(bytes);
        context.tally.parkedMessages -= arrival.publishes();
        context.tally.parkedBytes -= bytes;
        if (arrival.producer() != null) {
            arrival.producer().unparked(Math.toIntExact(bytes));
        }
    }

    private void leaveGate() {
        Ticket left = ticket;
        ticket = null;
        if (left != null) {
            context.loop.send(left.account().home(), () -> left.account().gate().leave(left));
        }
    }


    /** Waits at the gate of the full account. */
    void waitAt(Account where) {
        account = where;
        long[] wanted = lane.wanted(this, where);
        Ticket next = new Ticket(
                where, this, context.loop, entrance.isInternal(), arrival.bytesIn(where), arrival.messagesIn(where),
                wanted[0], wanted[1], arrival.sinceNanos(), where.limits());
        ticket = next;
        watchLimit();
        context.loop.send(where.home(), () -> where.gate().enter(next));
    }

    @Override
    public void granted(Ticket granted, long bytes, long messages) {
        Account.Pool pool = new Account.Pool(granted.account(), bytes, messages);
        if (granted != ticket) {
            pool.close(context.loop);
            return;
        }
        ticket = null;
        arrival.hadTurn(granted.account());
        entrance.letIn(this, pool);
    }

    @Override
    public void reconsider(Ticket ended) {
        if (ended == ticket) {
            ticket = null;
            entrance.letIn(this, null);
        }
    }

    /** Called when one account granted capacity but {@code full} has none. */
    void grantedInVain(Account lacking) {
        if (++rounds < MOST_ROUNDS) {
            waitAt(lacking);
        } else {
            rounds = 0;
            stepAside(lacking);
        }
    }

    /** Breaks a livelock in which requests that need several accounts are each repeatedly granted only one. */
    private void stepAside(Account lacking) {
        account = lacking;
        long nanos = ASIDE_NANOS * (1 + arrival.sequence() % ASIDE_SPREAD);
        aside = context.loop.schedule(nanos, () -> {
            aside = null;
            if (mayTry()) {
                entrance.letIn(this, null);
            }
        });
    }

    // ---- block timeout

    private void watchLimit() {
        if (limitTimer != null) {
            limitTimer.cancel();
            limitTimer = null;
        }
        long limitNanos = account.limits().holdLimitNanos();
        if (limitNanos != AddressLimits.NONE && !entrance.isInternal()) {
            long waited = context.loop.nanoTime() - arrival.sinceNanos();
            limitTimer = context.loop.schedule(Math.max(0, limitNanos - waited), this::tooLong);
        }
    }

    private void tooLong() {
        limitTimer = null;
        if (ticket != null) {
            entrance.heldTooLong(this);
        }
    }

    private void stopTimers() {
        if (limitTimer != null) {
            limitTimer.cancel();
        }
        if (aside != null) {
            aside.cancel();
        }
    }

    // ---- diagnostics

    @Override
    public String connection() {
        return entrance.name();
    }

    @Override
    public String producer() {
        if (arrival.producer() != null) {
            return arrival.producer().description();
        }
        return entrance.isInternal() ? "dead-lettering from " + key : String.valueOf(key);
    }

    @Override
    public boolean waits(Ticket asked) {
        return asked == ticket;
    }

    @Override
    public int parkedMessages() {
        int messages = 0;
        for (Waiter each : lane.waiters()) {
            messages += lane.first(each) == this ? each.arrival.publishes() : 0;
        }
        return messages;
    }

    @Override
    public long parkedBytes() {
        long bytes = 0;
        for (Waiter each : lane.waiters()) {
            bytes += lane.first(each) == this ? each.arrival.memoryBytes() : 0;
        }
        return bytes;
    }
}
