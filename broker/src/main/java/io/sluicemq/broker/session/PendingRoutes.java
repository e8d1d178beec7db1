package io.sluicemq.broker.session;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PendingPublishResult;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A session's messages whose selectors are evaluated in slices, and the messages that must not overtake them. The
 * session yields while there are any, so they are limited to the input that its protocol has already processed.
 */
@LoopOwned
final class PendingRoutes {

    private final LoopTasks tasks;
    private final LoopMemoryTracker memory;
    private final SessionBudget budget;
    private final ArrayDeque<PendingRoute> routes = new ArrayDeque<>(0);

    PendingRoutes(LoopTasks tasks, LoopMemoryTracker memory, SessionBudget budget) {
        this.tasks = tasks;
        this.memory = memory;
        this.budget = budget;
    }

    boolean isEmpty() {
        return routes.isEmpty();
    }

    /** @param result computes the route once the evaluations have ended */
    PendingPublishResult add(Message message, List<SlicedEvaluation> evaluations, Supplier<RoutingResult> result) {
        PendingRoute route = new PendingRoute(message, evaluations, result);
        routes.add(route);
        if (routes.size() == 1) {
            route.advance();
        }
        return route;
    }

    void cancelAll() {
        while (routes.poll() instanceof PendingRoute route) {
            route.evaluations.forEach(SlicedEvaluation::cancel);
            route.complete(PendingPublishResult.CANCELLED);
        }
    }

    private final class PendingRoute implements PendingPublishResult {

        private final Message message;
        private final int memoryBytes;
        private final List<SlicedEvaluation> evaluations;
        private final Supplier<RoutingResult> result;
        private final ArrayDeque<Consumer<PublishResult>> callbacks = new ArrayDeque<>(2);

        private int started;

        PendingRoute(Message message, List<SlicedEvaluation> evaluations, Supplier<RoutingResult> result) {
            this.message = message;
            this.memoryBytes = message.memoryBytes();
            this.evaluations = evaluations;
            this.result = result;
            message.retainBody();
            budget.beginYield();
            memory.charge(memoryBytes);
        }

        @Override
        public void whenKnown(Consumer<PublishResult> callback) {
            callbacks.add(callback);
        }

        void advance() {
            if (routes.peek() != this) {
                return; // cancelled
            }
            if (started < evaluations.size()) {
                evaluations.get(started++).start(tasks.matching(), this::advance);
                return;
            }
            routes.remove();
            if (routes.peek() instanceof PendingRoute next) {
                next.advance();
            }
            complete(result.get());
        }

        void complete(PublishResult known) {
            while (!callbacks.isEmpty()) {
                callbacks.remove().accept(known);
            }
            message.releaseBody();
            memory.release(memoryBytes);
            tasks.loop().execute(budget::endYield); // a closing protocol must not be re-entered
        }
    }
}
