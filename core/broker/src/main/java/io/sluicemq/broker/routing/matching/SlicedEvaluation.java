package io.sluicemq.broker.routing.matching;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WorkScheduler;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/** Evaluates many selectors for one message in turns of the loop's matching work, and records their results. */
@LoopOwned
public final class SlicedEvaluation {

    /** The most work that is done for a message without slicing it, which takes a few milliseconds. */
    public static final long MAX_IMMEDIATE_COST = 1 << 22;

    private static final long TURN_COST = 1 << 18;

    private final MessageProperties properties;
    private final ArrayDeque<MessageFilter> remaining;
    private boolean cancelled;

    public SlicedEvaluation(MessageProperties properties, List<MessageFilter> selectors) {
        this.properties = properties;
        this.remaining = new ArrayDeque<>(selectors);
    }

    /** Runs {@code done} in a later task, once {@link MessageProperties#satisfy} has the result of every selector. */
    public void start(WorkScheduler scheduler, Runnable done) {
        List<MessageFilter> turn = new ArrayList<>();
        long cost = 0;
        while (cost < TURN_COST && !remaining.isEmpty()) {
            turn.add(remaining.remove());
            cost += turn.getLast().cost(properties);
        }
        scheduler.defer(cost, () -> {
            turn.forEach(properties::evaluate);
            if (remaining.isEmpty()) {
                done.run();
            } else {
                start(scheduler, done);
            }
        });
    }

    /** Ends the evaluation after its current turn. */
    public void cancel() {
        cancelled = true;
        remaining.clear();
    }

    /** Returns whether the results of some selectors may be missing when the evaluation ends. */
    public boolean isCancelled() {
        return cancelled;
    }
}
