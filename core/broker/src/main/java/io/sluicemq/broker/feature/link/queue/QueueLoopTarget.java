package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Receives entries on the queue's own loop, so that they can be settled without the link's connection. */
record QueueLoopTarget(Consumer<QueueEntry> entries, Consumer<String> cancelled) implements ConsumerTarget {

    static ConsumerSpec spec(QueueState queue, String tag, @Nullable MessageFilter filter) {
        return new ConsumerSpec(
                queue.name(), tag, false, false, false, 0, ConsumerSpec.CreditMode.LIMIT, 0, false, filter, Map.of());
    }

    @Override
    public void deliver(Delivery delivery) {
        entries.accept((QueueEntry) delivery);
    }

    @Override
    public void onCancelled(String reason) {
        cancelled.accept(reason);
    }

    @Override
    public void disconnectSlowConsumer(DisconnectScope scope) {
        throw new IllegalStateException("a link cannot be a slow consumer");
    }

    @Override
    public long sentBytes() {
        return 0;
    }
}
