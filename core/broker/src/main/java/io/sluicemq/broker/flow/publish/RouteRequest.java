package io.sluicemq.broker.flow.publish;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PendingPublishResult;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.Condition;
import io.sluicemq.broker.flow.MessageAdmissionRequest;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A message whose selectors are evaluated in slices. Its queues are unknown, so it needs no capacity yet, and all such
 * messages of a session share one order key. Its sender submits it again with the route.
 */
@LoopOwned
final class RouteRequest extends MessageAdmissionRequest implements PendingPublishResult {

    static final Object SCOPE = "routing";
    private static final Object[] ORDER_KEYS = {SCOPE};

    private final PublishHandler handler;
    private final ArrayDeque<SlicedEvaluation> evaluations;
    private final Supplier<RoutingResult> result;
    private final ArrayDeque<Consumer<PublishResult>> callbacks = new ArrayDeque<>(2);
    private final int memoryBytes;

    RouteRequest(PublishHandler handler, Message message, List<SlicedEvaluation> evaluations,
            Supplier<RoutingResult> result) {
        super(handler.counters(), message, RoutingResult.EMPTY.targets(), null);
        this.handler = handler;
        this.evaluations = new ArrayDeque<>(evaluations);
        this.result = result;
        this.memoryBytes = message.memoryBytes();
        message.retainBody();
        handler.beginWork();
    }

    @Override
    protected Object[] orderKeys() {
        return ORDER_KEYS;
    }

    @Override
    public long memoryBytes() {
        return memoryBytes;
    }

    @Override
    protected @Nullable String pendingWork(Condition condition) {
        return condition == Condition.ROUTE && !evaluations.isEmpty()
                ? "the selectors of '" + message().address() + "'"
                : null;
    }

    @Override
    protected void startWork(Condition condition, Runnable done) {
        evaluations.element().start(handler.session().turns().jobs(), () -> {
            evaluations.remove();
            done.run();
        });
    }

    @Override
    public void whenKnown(Consumer<PublishResult> callback) {
        callbacks.add(callback);
    }

    @Override
    protected void onAdmitted() {
        complete(result.get());
    }

    @Override
    protected void onRejected(BrokerError error) {
        throw new IllegalStateException("a message without a route has no limit to exceed: " + error);
    }

    @Override
    protected void onCancelled() {
        evaluations.forEach(SlicedEvaluation::cancel);
        complete(CANCELLED);
    }

    private void complete(PublishResult known) {
        handler.onRouteKnown();
        while (!callbacks.isEmpty()) {
            callbacks.remove().accept(known);
        }
        message().releaseBody();
        handler.endWork();
    }
}
