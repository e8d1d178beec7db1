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
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Reads a queue's first messages for an admin request without removing them. Owned by the session's loop. */
@LoopOwned
final class BrowseOperation implements ConsumerTarget {

    private final AdminActions.AdminAction<List<MessageView>> action;
    private final String queue;
    private final int max;
    private final int maxBodyBytes;
    /** By delivery number, because a chunked body must first be read. */
    private final SortedMap<Integer, MessageView> views = new TreeMap<>();
    private @Nullable ConsumerHandle consumer;
    private long bytes;
    private int received;
    private boolean ended;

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
            subscribed.drain(action.then(_ -> subscribed.cancel(action.then(_ -> {
                ended = true;
                completeIfLoaded();
            }))));
        }));
    }

    @Override
    public void deliver(Delivery delivery) {
        if (action.isDone()) {
            return;
        }
        if (bytes >= MessageViewMapper.MAX_BYTES) {
            requireNonNull(consumer).written(delivery.windowBytes());
            return;
        }
        int number = received++;
        MessageViewMapper.load(action, delivery, maxBodyBytes, view -> {
            views.put(number, view);
            bytes += MessageViewMapper.heapBytes(view, delivery);
            if (!action.isDone() && !ended) {
                requireNonNull(consumer).written(delivery.windowBytes());
            }
            completeIfLoaded();
        }, action::failed);
    }

    private void completeIfLoaded() {
        if (ended && views.size() == received && !action.isDone()) {
            action.done(List.copyOf(views.values()));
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
