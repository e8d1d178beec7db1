package io.sluicemq.broker.resource.capacity;

import io.sluicemq.base.BoundedUsage;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The FIFO queue of requests blocked on a full account. Internal requests such as dead-lettering precede producers.
 * Each grant covers at least one message and beyond that at most a fair share of the free capacity.
 *
 * <p>Producers resume only when usage falls to the resume threshold, so that messages move in batches. The threshold is
 * ignored if consumers have nothing left to receive, since usage might never reach it.
 *
 * <p>A request that holds capacity itself may instead wait for an {@linkplain #tryOverdraw overdraft}. It precedes all
 * others, which may need that capacity.
 *
 * <p>In a fair queue, a request for small keys overtakes the others as soon as the {@link KeyShares} allow it.
 *
 * <p>Invariant: while a request waits, either the first does not fit, or usage is above the threshold and consumers
 * have messages, or a grant pass is scheduled for the end of this loop iteration.
 */
@LoopOwned
public final class BlockedProducerGate {

    private static final Logger LOG = LoggerFactory.getLogger(BlockedProducerGate.class);
    private static final long LOG_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The diagnosis looks back as far for its rates. */
    private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final int MAX_RECENT_CONNECTIONS = 8;

    /** Observes a gate, on the gate's loop. */
    public interface Listener {
        Listener NONE = new Listener() {};

        /** A request has to wait. */
        default void onBlocked(CapacityRequest ticket) {}

        /** No request waits any longer. */
        default void onUnblocked(CapacityAccount account) {}

        /** A blocked producer was logged, which is rate-limited. */
        default void onLogged(CapacityRequest ticket) {}
    }

    private final CapacityAccount account;
    private final BoundedUsage usage;
    private final Loop home;
    private final Set<CapacityRequest> overdrafts = new LinkedHashSet<>(0);
    private final Set<CapacityRequest> internal = new LinkedHashSet<>();
    private final Set<CapacityRequest> producers = new LinkedHashSet<>();
    private final Runnable serve = () -> serve(null);
    private final LogRateLimiter logLimiter = new LogRateLimiter(LOG_INTERVAL_NANOS);
    private boolean scheduled;
    private boolean serving;
    /** Whether the current blocking period has been logged. */
    private boolean logged;

    /** The first few connections that were waiting when producers last resumed, at {@link #resumedNanos}. */
    private List<String> resumed = List.of();
    private long resumedNanos;

    private long sinceNanos;
    private boolean logScheduled;
    private boolean awaitingResume;
    /** The usage before the latest overdraft. */
    private long bytesBeforeOverdraft = Long.MAX_VALUE;
    private long messagesBeforeOverdraft = Long.MAX_VALUE;

    private BooleanSupplier drained = () -> true;
    private LongPredicate deadlockBreaker = bytes -> false;
    private Runnable recallAction = () -> {};
    private Listener listener = Listener.NONE;

    BlockedProducerGate(CapacityAccount account, BoundedUsage usage, Loop home) {
        this.account = account;
        this.usage = usage;
        this.home = home;
    }

    /** @param condition whether consumers have no messages left to receive */
    public void setDrainedCondition(BooleanSupplier condition) {
        drained = condition;
    }

    /**
     * Sets the action that breaks dead-letter cycles when an internal request does not fit. It removes outgoing
     * messages from the account and returns whether that freed capacity.
     */
    public void setDeadlockBreaker(LongPredicate action) {
        deadlockBreaker = action;
    }

    /**
     * Sets the action that recalls unused producer credit. It runs when the first request blocks and when limits
     * change. A producer granted credit while others wait must check for itself.
     */
    public void onRecall(Runnable action) {
        recallAction = action;
    }

    public void setListener(Listener value) {
        listener = value;
    }

    void recall() {
        recallAction.run();
    }

    /**
     * Returns whether one request may exceed the limits. The next may do so once the usage is within them again, or has
     * returned to what it was before, because a lowered limit may be out of reach.
     */
    public boolean tryOverdraw() {
        home.assertCurrent();
        if (!isOverdraftRepaid()) {
            return false;
        }
        bytesBeforeOverdraft = usage.usedBytes();
        messagesBeforeOverdraft = usage.usedMessages();
        return true;
    }

    private boolean isOverdraftRepaid() {
        return usage.usedBytes() <= Math.max(usage.maxBytes(), bytesBeforeOverdraft)
                && usage.usedMessages() <= Math.max(usage.maxMessages(), messagesBeforeOverdraft);
    }

    /** Allows the next overdraft, because the account is exceeded for another reason than the previous one. */
    public void resetOverdraft() {
        bytesBeforeOverdraft = Long.MAX_VALUE;
        messagesBeforeOverdraft = Long.MAX_VALUE;
        if (!overdrafts.isEmpty()) {
            scheduleGrants();
        }
    }

    /** Queues a request, which may be granted immediately. A request based on outdated limits is retried instead. */
    public void enter(CapacityRequest ticket) {
        home.assertCurrent();
        if (ticket.limits() != account.limits() || !mayWait(ticket)) {
            retry(ticket);
            return;
        }
        boolean first = isEmpty();
        Set<CapacityRequest> waiters = awaitsOverdraft(ticket) ? overdrafts : ticket.internal() ? internal : producers;
        waiters.add(ticket);
        usage.setHasWaiters(true);
        if (first) {
            awaitingResume = true;
        }
        serve(ticket);
        if (waiters.contains(ticket)) {
            listener.onBlocked(ticket);
        }
        if (first && !isEmpty()) {
            log(ticket);
            if (usage.creditHolders() > 0) {
                recall();
            }
        }
    }

    /** Cancels a request; has no effect if it was already granted. */
    public void leave(CapacityRequest ticket) {
        home.assertCurrent();
        if (overdrafts.remove(ticket) || internal.remove(ticket) || producers.remove(ticket)) {
            if (isEmpty()) {
                onEmpty();
            } else {
                scheduleGrants(); // deferred: the caller may be about to cancel more requests
            }
        }
    }

    public boolean isEmpty() {
        return overdrafts.isEmpty() && internal.isEmpty() && producers.isEmpty();
    }

    /** Returns the waiting requests in service order. */
    public List<CapacityRequest> tickets() {
        home.assertCurrent();
        List<CapacityRequest> all = new ArrayList<>(overdrafts);
        all.addAll(internal);
        all.addAll(producers);
        return all;
    }

    /**
     * Returns a few connections that have recently resumed and are filling the account again. Producers that are faster
     * than the consumers wait only for a part of each such cycle.
     */
    public List<String> refillingConnections() {
        home.assertCurrent();
        return home.nanoTime() - resumedNanos < RECENT_NANOS && account.isAboveResumeThreshold() ? resumed : List.of();
    }

    /** Returns the number of messages in the deferral queues that wait with these requests. */
    public static long deferredMessages(List<CapacityRequest> tickets) {
        return tickets.stream()
                .map(ticket -> ticket.requester().deferredIn())
                .filter(Objects::nonNull)
                .distinct()
                .mapToLong(CapacityAccount::usedMessages)
                .sum();
    }

    /** Grants the requests that fit at the end of this loop iteration. */
    public void scheduleGrants() {
        if (isEmpty()) {
            // Re-arm the release notification: the requester just served may block again.
            usage.clearPendingWakeup();
        } else if (!scheduled) {
            scheduled = true;
            home.atIterationEnd(serve);
        }
    }

    /** Makes all requesters retry, in order, because the policy or the block timeout may have changed too. */
    void onLimitsChanged() {
        resetOverdraft();
        if (isEmpty()) {
            return;
        }
        List<CapacityRequest> all = tickets();
        overdrafts.clear();
        internal.clear();
        producers.clear();
        onEmpty();
        all.forEach(this::retry);
    }

    private void retry(CapacityRequest ticket) {
        home.send(ticket.loop(), () -> ticket.requester().retry(ticket));
    }

    /** Such a requester is on this loop, like every caller of {@link #tryOverdraw}. */
    private boolean awaitsOverdraft(CapacityRequest ticket) {
        return ticket.internal() && ticket.loop() == home && ticket.requester().awaitsOverdraft(account);
    }

    private boolean mayWait(CapacityRequest ticket) {
        return awaitsOverdraft(ticket) || switch (account.limits().policy()) {
            case FAIL, DROP -> ticket.requester().alwaysBlocks()
                    && account.canEverFit(ticket.minBytes(), ticket.minMessages());
            case BLOCK, PAGE, RING -> account.canEverFit(ticket.minBytes(), ticket.minMessages());
        };
    }

    private void onEmpty() {
        if (logged) {
            logged = false;
            LogEvent.ADDRESS_UNBLOCKED.log(LOG, "Producers unblocked on {} '{}' after {} ms",
                    account.kind().label(),
                    account.name(),
                    TimeUnit.NANOSECONDS.toMillis(home.nanoTime() - sinceNanos));
        }
        listener.onUnblocked(account);
        usage.setHasWaiters(false);
        awaitingResume = false;
    }

    /** @param entered the request that has just entered; null if the usage has changed */
    private void serve(@Nullable CapacityRequest entered) {
        scheduled = false;
        if (serving) {
            return; // re-entered by a requester just served; the running pass continues
        }
        serving = true;
        try {
            serveAll();
            if (account.keyShares() != null && serveSmallKeys(entered == null ? tickets() : List.of(entered))) {
                serveAll();
            }
        } finally {
            serving = false;
        }
    }

    /** Returns whether it has granted any of these requests. */
    private boolean serveSmallKeys(List<CapacityRequest> tickets) {
        boolean granted = false;
        for (CapacityRequest ticket : tickets) {
            Set<CapacityRequest> waiters = ticket.internal() ? internal : producers;
            if (ticket.keys() instanceof KeyDemand demand && waiters.contains(ticket)
                    && account.takeFromReserve(ticket, demand)) {
                waiters.remove(ticket);
                grant(ticket, ticket.minBytes(), ticket.minMessages());
                granted = true;
            }
        }
        return granted;
    }

    private void serveAll() {
        while (!isEmpty()) {
            // Re-arm every time: a requester just served may have released capacity and blocked again.
            usage.clearPendingWakeup();
            if (!overdrafts.isEmpty()) {
                if (!isOverdraftRepaid()) {
                    return; // the account is exceeded, so nothing else fits
                }
                CapacityRequest first = overdrafts.iterator().next();
                overdrafts.remove(first);
                retry(first);
                continue;
            }
            Set<CapacityRequest> waiters = internal.isEmpty() ? producers : internal;
            CapacityRequest next = waiters.iterator().next();
            if (awaitingResume && !next.internal() && account.isAboveResumeThreshold() && !drained.getAsBoolean()) {
                return;
            }
            if (!usage.tryAcquireForWaiter(next.minBytes(), next.minMessages())) {
                if (next.internal() && deadlockBreaker.test(next.minBytes())) {
                    continue;
                }
                awaitingResume = true;
                return;
            }
            if (awaitingResume && !next.internal()) {
                resumed = producers.stream().limit(MAX_RECENT_CONNECTIONS).map(each -> each.requester().connection())
                        .toList();
                resumedNanos = home.nanoTime();
            }
            awaitingResume = false;
            long bytes = next.minBytes();
            long messages = next.minMessages();
            int waiting = internal.size() + producers.size();
            long moreBytes = fairShare(usage.maxBytes(), usage.usedBytes(), next.bytes() - bytes, waiting);
            long moreMessages =
                    fairShare(usage.maxMessages(), usage.usedMessages(), next.messages() - messages, waiting);
            if (moreBytes > 0 && moreMessages > 0 && usage.tryAcquireForWaiter(moreBytes, moreMessages)) {
                bytes += moreBytes;
                messages += moreMessages;
            }
            waiters.remove(next);
            grant(next, bytes, messages);
        }
        onEmpty();
    }

    private void grant(CapacityRequest ticket, long bytes, long messages) {
        home.send(ticket.loop(), () -> ticket.requester().onGranted(ticket, bytes, messages));
    }

    private static long fairShare(long limit, long used, long wanted, int waiting) {
        return limit == BoundedUsage.UNLIMITED ? wanted : Math.min(wanted, (limit - used) / waiting);
    }

    private void log(CapacityRequest ticket) {
        long times = logLimiter.tryAcquire(home.nanoTime());
        if (times == 0) {
            // Rate-limited: check again later, so that a lasting block is still logged.
            if (!logScheduled) {
                logScheduled = true;
                home.schedule(LOG_INTERVAL_NANOS, () -> {
                    logScheduled = false;
                    if (!isEmpty() && !logged) {
                        log(tickets().getFirst());
                    }
                });
            }
        } else {
            logged = true;
            sinceNanos = ticket.sinceNanos();
            listener.onLogged(ticket);
            LogEvent.ADDRESS_FULL.log(LOG,
                    "Producer blocked on {} '{}'{} by {} ({} bytes and {} messages used): {}, {}{}",
                    account.kind().label(),
                    account.name(),
                    account.kind() == CapacityAccount.Kind.VIRTUAL_HOST
                            ? ""
                            : " of virtual host '" + account.virtualHost() + "'",
                    account.blockedBy(),
                    usage.usedBytes(),
                    usage.usedMessages(),
                    ticket.requester().client(),
                    ticket.requester().producer(),
                    LogRateLimiter.suffix(times - 1));
        }
    }
}
