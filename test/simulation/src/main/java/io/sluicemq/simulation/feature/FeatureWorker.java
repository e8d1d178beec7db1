package io.sluicemq.simulation.feature;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.simulation.InvariantViolationError;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A consumer that reads its socket at once, and passes each delivery to an action. */
final class FeatureWorker implements ConsumerTarget {
    private final FeatureClient client;
    private final Consumer<Delivery> action;
    private @Nullable ConsumerHandle handle;

    /** @param prefetch 0 for no limit */
    FeatureWorker(FeatureClient client, String queue, int prefetch, Consumer<Delivery> action) {
        this.client = client;
        this.action = action;
        ConsumerSpec spec = new ConsumerSpec(queue, "worker", false, false, false, prefetch, false, 0, Map.of());
        client.loop.run(() -> client.session.consumers()
                .subscribe(spec, this, client.<ConsumerHandle>expect(opened -> handle = opened)));
    }

    boolean isSubscribed() {
        return handle != null;
    }

    /** Runs the task on the client's loop after the last delivery. */
    void cancel(Runnable then) {
        client.loop.run(() -> Objects.requireNonNull(handle).cancel(Callback.always(then)));
    }

    @Override
    public void deliver(Delivery delivery) {
        int bytes = delivery.windowBytes();
        client.loop.execute(() -> Objects.requireNonNull(handle).written(bytes));
        action.accept(delivery);
    }

    @Override
    public void onCancelled(String reason) {
        throw new InvariantViolationError("the broker cancelled a consumer: " + reason);
    }

    @Override
    public void disconnectSlowConsumer(DisconnectScope scope) {
        onCancelled(TOO_SLOW);
    }

    @Override
    public long sentBytes() {
        return 0;
    }
}
