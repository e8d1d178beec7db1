package io.sluicemq.broker.flow;

import io.sluicemq.base.Allowance;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The FIFO queue of requests blocked on a full account. Internal requests such as dead-lettering precede producers.
 * Each grant covers at least one message and beyond that at most a fair share of the free capacity.
 *
 * <p>Producers resume only when usage falls to the resume threshold, so that messages move in batches. The threshold is
 * ignored if consumers have nothing left to receive, since usage might never reach it.
 *
 * <p>Invariant: while a request waits, either the first does not fit, or usage is above the threshold and consumers
 * have messages, or a grant pass is scheduled for the end of this loop iteration.
 */
@LoopOwned
public final class Gate {

    private static final Logger LOG = LoggerFactory.getLogger(Gate.class);
    private static final long LOG_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Account account;
    private final Allowance room;
    private final Loop home;
    private final Set<Ticket> internal = new LinkedHashSet<>();
    private final Set<Ticket> producers = new LinkedHashSet<>();
    private final Runnable serve = this::serve;
    private final LogLimit lines = new LogLimit(LOG_NANOS);
    private boolean planned;
    private boolean serving;
    /** Whether the current blocking period has been logged. */
    private boolean told;

    private long sinceNanos;
    private boolean lookPlanned;
    private boolean refilling;
    private BooleanSupplier drained = () -> true;
    private LongPredicate makesRoom = bytes -> false;
    private Runnable recalls = () -> {};
    private Consumer<Ticket> tells = ticket -> {};

    Gate(Account account, Allowance room, Loop home) {
        this.account = account;
        this.room = room;
        this.home = home;
    }

    /** @param condition whether consumers have no messages left to receive */
    public void drainedWhen(BooleanSupplier condition) {
        drained = condition;
    }

    /**
     * Sets the action that breaks dead-letter cycles when an internal request does not fit. It removes outgoing
     * messages from the account and returns whether that freed capacity.
     */
    public void makesRoom(LongPredicate action) {
        makesRoom = action;
    }

    /**
     * Sets the action that recalls unused producer credit. It runs when the first request blocks and when limits
     * change. A producer granted credit while others wait must check for itself.
     */
    public void recallsBy(Runnable action) {
        recalls = action;
    }

    /** @param action called whenever a blocked producer is logged */
    public void tellsBy(Consumer<Ticket> action) {
        tells = action;
    }

    void recall() {
        recalls.run();
    }

    /** Queues a request, which may be granted immediately. A request based on outdated limits is retried instead. */
    public void enter(Ticket ticket) {
        home.assertCurrent();
        if (ticket.limits() != account.limits() || !waits(ticket)) {
            reconsider(ticket);
            return;
        }
        boolean first = isEmpty();
        (ticket.internal() ? internal : producers).add(ticket);
        room.waited(true);
        if (first) {
            refilling = true;
        }
        serve();
        if (first && !isEmpty()) {
            log(ticket);
            if (room.holders() > 0) {
                recall();
            }
        }
    }

    /** Cancels a request; has no effect if it was already granted. */
    public void leave(Ticket ticket) {
        home.assertCurrent();
        if (internal.remove(ticket) || producers.remove(ticket)) {
            if (isEmpty()) {
                ended();
            } else {
                plan(); // deferred: the caller may be about to cancel more requests
            }
        }
    }

    public boolean isEmpty() {
        return internal.isEmpty() && producers.isEmpty();
    }

    /** Returns the waiting requests in service order. */
    public List<Ticket> tickets() {
        home.assertCurrent();
        List<Ticket> all = new ArrayList<>(internal);
        all.addAll(producers);
        return all;
    }

    /** Grants the requests that fit at the end of this loop iteration. */
    public void plan() {
        if (isEmpty()) {
            // Re-arm the release notification: the requester just served may block again.
            room.waking();
        } else if (!planned) {
            planned = true;
            home.atTurnEnd(serve);
        }
    }

    /** Makes all requesters retry, in order, after a change of limits. */
    void reconsider() {
        List<Ticket> all = tickets();
        internal.clear();
        producers.clear();
        ended();
        all.forEach(this::reconsider);
    }

    private void reconsider(Ticket ticket) {
        home.send(ticket.loop(), () -> ticket.holder().reconsider(ticket));
    }

    private boolean waits(Ticket ticket) {
        return switch (account.limits().policy()) {
            case FAIL, DROP -> false;
            case BLOCK, PAGE, RING -> account.everFits(ticket.firstBytes(), ticket.firstMessages());
        };
    }

    private void ended() {
        if (told) {
            told = false;
            LogEvent.ADDRESS_FREE.log(LOG, "Producers unblocked on {} '{}' after {} ms",
                    account.kind().word(),
                    account.name(),
                    TimeUnit.NANOSECONDS.toMillis(home.nanoTime() - sinceNanos));
        }
        room.waited(false);
        refilling = false;
    }

    private void serve() {
        planned = false;
        if (serving) {
            return; // re-entered by a requester just served; the running pass continues
        }
        serving = true;
        try {
            serveAll();
        } finally {
            serving = false;
        }
    }

    private void serveAll() {
        while (!isEmpty()) {
            // Re-arm every time: a requester just served may have released capacity and blocked again.
            room.waking();
            Set<Ticket> line = internal.isEmpty() ? producers : internal;
            Ticket next = line.iterator().next();
            if (refilling && !next.internal() && isAboveLowWater() && !drained.getAsBoolean()) {
                return;
            }
            if (!room.tryTakeNext(next.firstBytes(), next.firstMessages())) {
                if (next.internal() && makesRoom.test(next.firstBytes())) {
                    continue;
                }
                refilling = true;
                return;
            }
            refilling = false;
            long bytes = next.firstBytes();
            long messages = next.firstMessages();
            int waiting = internal.size() + producers.size();
            long moreBytes = fairShare(room.maxBytes(), room.usedBytes(), next.bytes() - bytes, waiting);
            long moreMessages = fairShare(room.maxMessages(), room.usedMessages(), next.messages() - messages, waiting);
            if (moreBytes > 0 && moreMessages > 0 && room.tryTakeNext(moreBytes, moreMessages)) {
                bytes += moreBytes;
                messages += moreMessages;
            }
            line.remove(next);
            grant(next, bytes, messages);
        }
        ended();
    }

    private void grant(Ticket ticket, long bytes, long messages) {
        home.send(ticket.loop(), () -> ticket.holder().granted(ticket, bytes, messages));
    }

    private static long fairShare(long limit, long used, long wanted, int waiting) {
        return limit == Allowance.UNLIMITED ? wanted : Math.min(wanted, (limit - used) / waiting);
    }

    private boolean isAboveLowWater() {
        int percent = account.limits().lowWaterPercent();
        return isAbove(room.usedBytes(), room.maxBytes(), percent)
                || isAbove(room.usedMessages(), room.maxMessages(), percent);
    }

    private static boolean isAbove(long used, long limit, int percent) {
        return limit != Allowance.UNLIMITED && used > (long) (limit * (percent / 100.0));
    }

    private void log(Ticket ticket) {
        long times = lines.take(home.nanoTime());
        if (times == 0) {
            // Rate-limited: check again later, so that a lasting block is still logged.
            if (!lookPlanned) {
                lookPlanned = true;
                home.schedule(LOG_NANOS, () -> {
                    lookPlanned = false;
                    if (!isEmpty() && !told) {
                        log(tickets().getFirst());
                    }
                });
            }
        } else {
            told = true;
            sinceNanos = ticket.sinceNanos();
            tells.accept(ticket);
            LogEvent.ADDRESS_FULL.log(LOG,
                    "Producer blocked on {} '{}'{} by {} ({} bytes and {} messages used): {}, {}{}",
                    account.kind().word(),
                    account.name(),
                    account.kind() == Account.Kind.VIRTUAL_HOST
                            ? ""
                            : " of virtual host '" + account.virtualHost() + "'",
                    account.waitsFor(),
                    room.usedBytes(),
                    room.usedMessages(),
                    ticket.holder().connection(),
                    ticket.holder().producer(),
                    times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)");
        }
    }
}
