package io.sluicemq.broker.feature.link;

import io.sluicemq.api.link.InDoubtMessages;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.feature.link.queue.QueueLinks;
import io.sluicemq.broker.queue.Queue;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Visits the loops in turn to list and release in-doubt messages; see {@code LinkBroker.inDoubt}. */
public record InDoubtQuery(
        List<LoopContext> contexts,
        Predicate<InDoubtMessages> release,
        CrossLoopCallback<List<InDoubtMessages>> response) {

    /** Call on the loop of {@code response}. */
    public void start() {
        visit(response.callerLoop(), 0, new ArrayList<>());
    }

    private void visit(Loop here, int index, List<InDoubtMessages> found) {
        if (index == contexts.size()) {
            response.done(here, found);
            return;
        }
        LoopContext context = contexts.get(index);
        here.send(context.loop(), () -> {
            for (Queue queue : context.queues().all().stream().filter(QueueLinks::existsFor).toList()) {
                QueueLinks.of(queue).inDoubt(queue.isFrozen() ? _ -> false : release, found::add);
            }
            visit(context.loop(), index + 1, found);
        });
    }
}
