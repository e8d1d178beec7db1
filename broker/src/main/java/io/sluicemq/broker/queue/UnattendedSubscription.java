package io.sluicemq.broker.queue;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.queue.SlowConsumer.Action;
import io.sluicemq.broker.queue.SlowConsumer.End;
import io.sluicemq.broker.queue.SlowConsumer.Measure;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Detects a subscription without consumers that exceeds a threshold for a whole period and is not shrinking (a client
 * may be polling it with gets). Each reported episode is reported again when it ends.
 */
@LoopOwned
final class UnattendedSubscription {

    private static final long WITHIN = -1;

    private final Queue queue;
    private final PriorityMessages ready;
    private final Settlements settlements;
    private final Unsettled unsettled;
    private final Ages ages;
    private final QueueEffects effects;
    private final Loop loop;
    /** The message count at the last check, if a threshold was exceeded then. */
    private long before = WITHIN;
    private boolean tooSlow;
    private long sinceNanos;
    private String tooSlowBy;

    UnattendedSubscription(
            Queue queue, PriorityMessages ready, Settlements settlements, Unsettled unsettled, Ages ages,
            QueueEffects effects, Loop loop) {
        this.queue = queue;
        this.ready = ready;
        this.settlements = settlements;
        this.unsettled = unsettled;
        this.ages = ages;
        this.effects = effects;
        this.loop = loop;
    }

    boolean isTooSlow() {
        return tooSlow;
    }

    /** Ends the current episode, if any. */
    void ends(ConsumerRule rule, End end) {
        before = WITHIN;
        if (tooSlow) {
            tooSlow = false;
            effects.slowEnded(event(rule, measure(rule), List.of()), end);
        }
    }

    private Measure measure(ConsumerRule rule) {
        long oldest = Long.MAX_VALUE;
        if (rule.maxAgeMillis() != ConsumerRule.NONE) {
            QueueEntry held = unsettled.oldest(); // delivered to a consumer that has ended
            oldest = Math.min(
                    ages.oldestReadyMillis(), held == null ? Long.MAX_VALUE : Ages.sinceMillis(held.message));
        }
        return new Measure(
                ready.size() + (long) settlements.unsettled(), ready.sizeBytes() + settlements.unsettledBytes(),
                ages.ageMillis(oldest), -1);
    }

    /** Returns whether the subscription has just become slow; if so, {@link #found} must follow. */
    boolean look(ConsumerRule rule, long periodNanos) {
        Measure measure = measure(rule);
        if (new Thresholds(rule).exceeded(measure).isEmpty()) {
            ends(rule, End.RECOVERED);
            return false;
        }
        boolean stays = before != WITHIN && measure.messages() >= before;
        before = measure.messages();
        if (!stays || tooSlow) {
            return false;
        }
        tooSlow = true;
        sinceNanos = loop.nanoTime() - periodNanos;
        return true;
    }

    void found(ConsumerRule rule, Action action) {
        Measure measure = measure(rule);
        List<String> exceeded = new Thresholds(rule).exceeded(measure);
        tooSlowBy = String.join(", ", exceeded);
        effects.slow(event(rule, measure, exceeded), action);
    }

    /** Continues the episode of a disconnected last consumer; returns false if no threshold is exceeded. */
    boolean takesOver(ConsumerRule rule, long slowSinceNanos) {
        Measure measure = measure(rule);
        List<String> exceeded = new Thresholds(rule).exceeded(measure);
        if (exceeded.isEmpty()) {
            return false;
        }
        tooSlow = true;
        tooSlowBy = String.join(", ", exceeded);
        sinceNanos = slowSinceNanos;
        before = measure.messages();
        return true;
    }

    /** Returns a noun phrase for the cause of blocking. */
    String inWords() {
        return "a consumer to attach to the offline subscription, backlogged since "
                + Ages.timeOf(sinceNanos, loop) + " with " + tooSlowBy + " (policy flow)";
    }

    private SlowConsumer event(ConsumerRule rule, Measure measure, List<String> exceeded) {
        return new SlowConsumer(
                queue.name(), queue.account().virtualHost(), null, "", rule, measure, exceeded,
                TimeUnit.NANOSECONDS.toMillis(loop.nanoTime() - sinceNanos), 0);
    }
}
