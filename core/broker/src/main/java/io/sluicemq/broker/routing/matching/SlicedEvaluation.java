package io.sluicemq.broker.routing.matching;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TouchedEntries;
import java.util.ArrayDeque;
import java.util.List;

/** Evaluates many selectors for one message in a job, and records their results. */
@LoopOwned
public final class SlicedEvaluation {

    /** The most work that is done for a message without slicing it, which takes a few milliseconds. */
    public static final long MAX_IMMEDIATE_COST = 1 << 22;

    private final MessageProperties properties;
    private final ArrayDeque<MessageFilter> remaining;
    private boolean cancelled;

    public SlicedEvaluation(MessageProperties properties, List<MessageFilter> selectors) {
        this.properties = properties;
        this.remaining = new ArrayDeque<>(selectors);
    }

    /** Runs {@code done} in a later task, once {@link MessageProperties#satisfy} has the result of every selector. */
    public void start(Jobs jobs, Runnable done) {
        jobs.submit(() -> {
            if (remaining.poll() instanceof MessageFilter next) {
                TouchedEntries.addBytes(next.cost(properties));
                properties.evaluate(next);
                return true;
            }
            done.run();
            return false;
        });
    }

    /** Ends the evaluation with its next step. */
    public void cancel() {
        cancelled = true;
        remaining.clear();
    }

    /** Returns whether the results of some selectors may be missing when the evaluation ends. */
    public boolean isCancelled() {
        return cancelled;
    }
}
