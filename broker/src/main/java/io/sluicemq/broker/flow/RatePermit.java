package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.RateLimiter;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.resource.capacity.PublishRateLimit;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Takes one request through its rate limits. It passes those of its addresses first, so while it waits for one of
 * them, it uses nothing of what it shares with the other addresses of its user and virtual host.
 */
@LoopOwned
public final class RatePermit {

    private static final class Charge {
        final PublishRateLimit limit;
        long messages;
        long bytes;

        Charge(PublishRateLimit limit) {
            this.limit = limit;
        }
    }

    private final SessionRateLimits session;
    /** The limits that are not passed yet, in order. */
    private final LinkedHashMap<PublishRateLimit, Charge> charges = new LinkedHashMap<>(4);

    private RateLimiter.@Nullable Turn turn;
    private @Nullable BlockedReason reason;
    private UncooperativeProducerAction action = UncooperativeProducerAction.REJECT;
    private boolean overdraws;

    RatePermit(SessionRateLimits session) {
        this.session = session;
    }

    /**
     * Adds a message. One that reaches no queue does not count.
     *
     * @param address the message, or a probe with its address
     * @param sizeBytes its {@link Message#sizeBytes}
     */
    public void add(Message address, QueueProxy[] targets, long sizeBytes) {
        add(address, targets, 1, sizeBytes - Message.OVERHEAD_BYTES);
    }

    void add(Message address, QueueProxy[] targets, long messages, long bytes) {
        if (targets.length > 0) {
            session.ofAddresses(address, targets).forEach(limit -> chargeLast(limit, messages, bytes));
            chargeLast(session.ofUser(), messages, bytes);
            chargeLast(session.ofHost(), messages, bytes);
        }
        for (QueueProxy target : targets) {
            if (target.queue().account().limits().uncooperativeProducers() == UncooperativeProducerAction.PAUSE) {
                action = UncooperativeProducerAction.PAUSE;
            }
        }
    }

    private void chargeLast(PublishRateLimit limit, long messages, long bytes) {
        if (limit.isLimited()) {
            Charge charge = charges.computeIfAbsent(limit, Charge::new);
            charge.messages += messages;
            charge.bytes += bytes;
            charges.putLast(limit, charge);
        }
    }

    boolean isEmpty() {
        return charges.isEmpty();
    }

    /** Returns how many messages of this {@link Message#sizeBytes} its lowest limit admits per second; at least 1. */
    public long messagesPerSecond(long sizeBytes) {
        long bytes = Math.max(1, sizeBytes - Message.OVERHEAD_BYTES);
        return Math.max(1, charges.keySet().stream().map(limit -> limit.limiter().rate())
                .mapToLong(rate -> Math.min(rate.messagesPerSecond(), rate.bytesPerSecond() / bytes))
                .min().orElse(Long.MAX_VALUE));
    }

    /** Returns whether one of its limits would make it wait for longer than this. */
    public boolean hasBacklogAbove(long nanos) {
        long now = session.loop().nanoTime();
        return charges.keySet().stream().anyMatch(limit -> limit.limiter().backlogNanos(now) > nanos);
    }

    /** Makes the request pass without waiting. It still counts, so later requests wait for longer. */
    void overdraw() {
        overdraws = true;
    }

    /** Passes as many limits as possible. Returns the one for which the caller must {@link #await}, or null. */
    public @Nullable BlockedReason advance(@Nullable CapacityOverdraft overdraft) {
        while (!charges.isEmpty()) {
            Charge next = charges.firstEntry().getValue();
            if (turn != null) {
                turn.stopWaiting();
            }
            if (turn == null || turn.isObsolete()) {
                turn = next.limit.limiter().reserve(session.loop(), next.messages, next.bytes);
            }
            boolean ofAddress = !next.limit.equals(session.ofUser()) && !next.limit.equals(session.ofHost());
            if (!turn.isDue() && !overdraws && !(ofAddress && overdraft != null && overdraft.tryExceed(next.limit))) {
                setReason(new BlockedReason("", session.host().name(), next.limit.describe(), action));
                return reason;
            }
            turn = null;
            charges.pollFirstEntry();
        }
        setReason(null);
        return null;
    }

    private void setReason(@Nullable BlockedReason next) {
        if (reason == null && next != null) {
            session.waiting().add(this);
            session.counters().increment(Counter.RATE_LIMIT_WAITS);
            session.counters().increment(Counter.RATE_LIMITED_PRODUCERS);
        } else if (reason != null && next == null) {
            session.waiting().remove(this);
            session.counters().decrement(Counter.RATE_LIMITED_PRODUCERS);
        }
        reason = next;
    }

    /** Returns the latest result of {@link #advance}. */
    public @Nullable BlockedReason reason() {
        return reason;
    }

    /** Runs the task when {@link #advance} can make progress. */
    public void await(Runnable task) {
        requireNonNull(turn).await(task);
    }

    /** Gives up the current turn, if there is one. A later {@link #advance} takes a new one. */
    public void cancel() {
        if (turn != null) {
            turn.cancel();
            turn = null;
        }
        setReason(null);
    }
}
