package io.sluicemq.broker.admin;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads a queue's first messages for an admin request without removing them. Owned by the session's loop. */
@LoopOwned
final class BrowseOperation implements ConsumerTarget {

    private final AdminActions.AdminAction<List<MessageView>> action;
    private final String queue;
    private final int max;
    private final int maxBodyBytes;
    private final List<MessageView> views = new ArrayList<>();
    private @Nullable ConsumerHandle consumer;
    private long bytes;

    BrowseOperation(AdminActions.AdminAction<List<MessageView>> action, String queue, int max, int maxBodyBytes) {
        this.action = action;
        this.queue = queue;
        this.max = max;
        this.maxBodyBytes = maxBodyBytes;
    }

    void start() {
        ConsumerSpec spec = new ConsumerSpec(
                queue, "operator", true, false, false, 0, ConsumerSpec.CreditMode.LIMIT, 0, true, null,
                Map.of(QueueConsumer.ADMIN_ARGUMENT, true));
        action.session().consumers().subscribe(spec, this, action.then(subscribed -> {
            consumer = subscribed;
            subscribed.limit(max);
            subscribed.drain(action.then(_ -> subscribed.cancel(action.then(_ -> action.done(List.copyOf(views))))));
        }));
    }

    @Override
    public void deliver(Delivery delivery) {
        if (action.isDone()) {
            return;
        }
        action.guarded(() -> {
            if (bytes < MessageViewMapper.MAX_BYTES) {
                views.add(MessageViewMapper.of(delivery, maxBodyBytes));
                bytes += MessageViewMapper.heapBytes(views.getLast(), delivery);
            }
        });
        if (!action.isDone()) {
            requireNonNull(consumer).written(delivery.windowBytes());
        }
    }

    @Override
    public void onCancelled(String reason) {
        action.failed(new BrokerError.Unavailable(reason));
    }

    @Override
    public void disconnectSlowConsumer(DisconnectScope cut) {
        // Browsers are exempt from slow consumer detection.
    }

    @Override
    public long sentBytes() {
        return bytes;
    }
}
