package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.Arrays;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** The observers of one queue, in the order in which they were added. Without any, a call only checks a length. */
public final class MessageObservers implements MessageObserver {
    public static final MessageObservers NONE = new MessageObservers(new MessageObserver[0]);

    private final MessageObserver[] all;

    private MessageObservers(MessageObserver[] all) {
        this.all = all;
    }

    public MessageObservers plus(MessageObserver observer) {
        MessageObserver[] next = Arrays.copyOf(all, all.length + 1);
        next[all.length] = observer;
        return new MessageObservers(next);
    }

    /** Returns the first observer of a class, or null. */
    public <T extends MessageObserver> @Nullable T find(Class<T> type) {
        for (MessageObserver each : all) {
            if (type.isInstance(each)) {
                return type.cast(each);
            }
        }
        return null;
    }

    @Override
    public void onConfigured(AddressSettings settings) {
        for (MessageObserver each : all) {
            each.onConfigured(settings);
        }
    }

    @Override
    public void onStarted() {
        for (MessageObserver each : all) {
            each.onStarted();
        }
    }

    @Override
    public void onEnqueued(Message message, long location) {
        for (MessageObserver each : all) {
            each.onEnqueued(message, location);
        }
    }

    @Override
    public void onEnqueuedPaged(CommittedMessage message, long location) {
        for (MessageObserver each : all) {
            each.onEnqueuedPaged(message, location);
        }
    }

    @Override
    public void onDiscarded(@Nullable HistoryId id, String reason) {
        for (MessageObserver each : all) {
            each.onDiscarded(id, reason);
        }
    }

    @Override
    public void onDelivered(QueueEntry entry) {
        for (MessageObserver each : all) {
            each.onDelivered(entry);
        }
    }

    @Override
    public void onCopyDelivered(QueueEntry entry) {
        for (MessageObserver each : all) {
            each.onCopyDelivered(entry);
        }
    }

    @Override
    public void onRequeued(QueueEntry entry, boolean failed) {
        for (MessageObserver each : all) {
            each.onRequeued(entry, failed);
        }
    }

    @Override
    public void onRemoved(QueueEntry entry, RemovalReason reason) {
        for (MessageObserver each : all) {
            each.onRemoved(entry, reason);
        }
    }

    @Override
    public void onCleared(RemovalReason reason, long messages) {
        for (MessageObserver each : all) {
            each.onCleared(reason, messages);
        }
    }

    @Override
    public void onDemandChanged() {
        for (MessageObserver each : all) {
            each.onDemandChanged();
        }
    }

    @Override
    public void onGet() {
        for (MessageObserver each : all) {
            each.onGet();
        }
    }

    @Override
    public void onDrain() {
        for (MessageObserver each : all) {
            each.onDrain();
        }
    }

    @Override
    public void onConsumerEnded() {
        for (MessageObserver each : all) {
            each.onConsumerEnded();
        }
    }

    @Override
    public void checkpoint(BiConsumer<Byte, byte[]> out) {
        for (MessageObserver each : all) {
            each.checkpoint(out);
        }
    }

    @Override
    public void onQueueDeleted() {
        for (MessageObserver each : all) {
            each.onQueueDeleted();
        }
    }

    @Override
    public boolean isBehind() {
        for (MessageObserver each : all) {
            if (each.isBehind()) {
                return true;
            }
        }
        return false;
    }
}
