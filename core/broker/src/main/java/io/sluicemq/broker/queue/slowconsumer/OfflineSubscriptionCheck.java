package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.api.admin.AddressView.ConsumerLag;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.observe.metrics.SlowConsumerEvent;
import io.sluicemq.broker.observe.metrics.SlowConsumerEvent.Action;
import io.sluicemq.broker.observe.metrics.SlowConsumerEvent.EndReason;
import io.sluicemq.broker.observe.metrics.SlowConsumerReporter;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects a subscription without consumers that exceeds a threshold for a whole period and is not shrinking (a client
 * may be polling it with gets). Each reported episode is reported again when it ends.
 */
@LoopOwned
final class OfflineSubscriptionCheck {

    private static final long WITHIN_THRESHOLDS = -1;

    private final QueueState queue;
    private final OldestMessageAge ages;
    private final SlowConsumerReporter listener;
    /** The message count at the last check, if a threshold was exceeded then. */
    private long previousMessages = WITHIN_THRESHOLDS;
    private boolean tooSlow;
    private long sinceNanos;
    private @Nullable String exceededThresholds;

    OfflineSubscriptionCheck(QueueState queue, OldestMessageAge ages, SlowConsumerReporter listener) {
        this.queue = queue;
        this.ages = ages;
        this.listener = listener;
    }

    boolean isTooSlow() {
        return tooSlow;
    }

    /** Ends the current episode, if any. */
    void reset(SlowConsumerSettings settings, EndReason reason) {
        previousMessages = WITHIN_THRESHOLDS;
        if (tooSlow) {
            tooSlow = false;
            listener.onSlowEnded(event(settings, measure(settings), List.of()), reason);
        }
    }

    private ConsumerLag measure(SlowConsumerSettings settings) {
        long oldest = Long.MAX_VALUE;
        if (settings.maxAgeMillis() != SlowConsumerSettings.NONE) {
            QueueEntry first = queue.unacked().oldest(); // delivered to a consumer that has ended
            oldest = Math.min(
                    ages.oldestReadyMillis(),
                    first == null ? Long.MAX_VALUE : OldestMessageAge.readySinceMillis(first.queuedMessage()));
        }
        return new ConsumerLag(
                queue.ready().size() + (long) queue.unacked().size(),
                queue.ready().sizeBytes() + queue.unacked().sizeBytes(),
                ages.ageMillis(oldest), -1);
    }

    /** Returns whether the subscription has just become slow; if so, {@link #report} must follow. */
    boolean check(SlowConsumerSettings settings, long periodNanos) {
        ConsumerLag lag = measure(settings);
        if (new SlowConsumerThresholds(settings).exceeded(lag).isEmpty()) {
            reset(settings, EndReason.RECOVERED);
            return false;
        }
        boolean notShrinking = previousMessages != WITHIN_THRESHOLDS && lag.messages() >= previousMessages;
        previousMessages = lag.messages();
        if (!notShrinking || tooSlow) {
            return false;
        }
        tooSlow = true;
        sinceNanos = queue.loop().nanoTime() - periodNanos;
        return true;
    }

    void report(SlowConsumerSettings settings, Action action) {
        ConsumerLag lag = measure(settings);
        List<String> exceeded = new SlowConsumerThresholds(settings).exceeded(lag);
        exceededThresholds = String.join(", ", exceeded);
        listener.onSlow(event(settings, lag, exceeded), action);
    }

    /** Continues the episode of a disconnected last consumer; returns false if no threshold is exceeded. */
    boolean continueEpisode(SlowConsumerSettings settings, long slowSinceNanos) {
        ConsumerLag lag = measure(settings);
        List<String> exceeded = new SlowConsumerThresholds(settings).exceeded(lag);
        if (exceeded.isEmpty()) {
            return false;
        }
        tooSlow = true;
        exceededThresholds = String.join(", ", exceeded);
        sinceNanos = slowSinceNanos;
        previousMessages = lag.messages();
        return true;
    }

    /** Returns a noun phrase for the cause of blocking. */
    String blockedReason() {
        return "a consumer to attach to the offline subscription, backlogged since "
                + OldestMessageAge.toInstant(sinceNanos, queue.loop()) + " with " + exceededThresholds
                + " (policy flow)";
    }

    private SlowConsumerEvent event(SlowConsumerSettings settings, ConsumerLag lag, List<String> exceeded) {
        return new SlowConsumerEvent(
                queue.name(), queue.account().virtualHost(), null, "", settings, lag, exceeded,
                TimeUnit.NANOSECONDS.toMillis(queue.loop().nanoTime() - sinceNanos), 0);
    }
}
