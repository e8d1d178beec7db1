package io.sluicemq.broker.queue.dispatch;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.Quota;
import io.sluicemq.base.RateLimiter;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.LinkedHashSet;
import java.util.Set;

/** Applies a queue's {@code max-dispatch-rate}. Browsers and operators are exempt. */
@LoopOwned
final class DispatchThrottle {
    private final QueueState queue;
    private final Dispatcher dispatcher;
    private final RateLimiter limiter = new RateLimiter();
    /** The consumers that have left the rotation during the pause, in its order. */
    private final Set<QueueConsumer> waiting = new LinkedHashSet<>();

    private boolean paused;
    private long endedPauses;

    DispatchThrottle(QueueState queue, Dispatcher dispatcher) {
        this.queue = queue;
        this.dispatcher = dispatcher;
    }

    void setRate(long messagesPerSecond) {
        limiter.setRate(new RateLimiter.Rate(messagesPerSecond, Quota.UNLIMITED));
    }

    boolean isPaused() {
        return paused;
    }

    long endedPauses() {
        return endedPauses;
    }

    boolean blocks(QueueConsumer consumer) {
        return paused && appliesTo(consumer);
    }

    private static boolean appliesTo(QueueConsumer consumer) {
        return !consumer.browses() && !consumer.isAdmin();
    }

    void offerAfterPause(QueueConsumer consumer) {
        waiting.add(consumer);
        dispatcher.limitingRateRef().publish(limiter.rate().messagesPerSecond());
    }

    void onDelivered(QueueConsumer consumer) {
        if (limiter.rate().isLimited() && appliesTo(consumer)) {
            limiter.reserve(queue.loop(), 1, 0);
            if (!paused && limiter.backlogNanos(queue.loop().nanoTime()) > 0) {
                paused = true;
                queue.services().counters().add(Counter.DISPATCH_RATE_WAITS, 1);
                limiter.reserve(queue.loop(), 0, 0).await(this::resume);
            }
        }
    }

    private void resume() {
        paused = false;
        endedPauses++;
        waiting.forEach(dispatcher::offer);
        waiting.clear();
        if (!queue.isRemoved()) {
            if (endedPauses % 2 == 0) {
                dispatcher.dispatchNew(); // gets normally go first, and would leave nothing for the consumers
            }
            dispatcher.onReadCompleted();
        }
        if (!paused || queue.ready().size() == 0) {
            dispatcher.limitingRateRef().publish(0L);
        }
    }
}
