package io.sluicemq.broker.queue.expiry;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.settings.DeferralQueue;
import java.util.concurrent.TimeUnit;

/** Deletes a queue that stays unused for {@code x-expires}. Runs whenever a started queue has no consumers. */
@LoopOwned
public final class QueueExpiryTimer {

    private final QueueContext queue;
    private final QueueConsumers consumers;
    private final Loop loop;
    private Loop.Timer timer;
    private boolean wasEmpty;

    public QueueExpiryTimer(QueueContext queue, QueueConsumers consumers) {
        this.queue = queue;
        this.consumers = consumers;
        this.loop = queue.loop();
    }

    public void restart() {
        wasEmpty = false;
        stop();
        long millis = queue.options().expiresMillis();
        if (millis != QueueOptions.NONE && consumers.isEmpty() && !queue.isRemoved()) {
            timer = loop.schedule(TimeUnit.MILLISECONDS.toNanos(millis), this::onExpired);
        }
    }

    /** Producers use a deferral queue whenever it has messages, so it must be empty at two checks in a row. */
    private void onExpired() {
        if (queue.hasPrepared()) {
            return; // the completion of the branch restarts the timer
        }
        boolean empty = queue.account().usedMessages() == 0;
        if (!DeferralQueue.isName(queue.name()) || (empty && wasEmpty)) {
            queue.remove();
        } else {
            restart();
            wasEmpty = empty;
        }
    }

    public void stop() {
        if (timer != null) {
            timer.cancel();
            timer = null;
        }
    }
}
