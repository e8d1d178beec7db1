package io.sluicemq.broker.queue.expiry;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.settings.DeferralQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Deletes a queue that stays unused for {@code x-expires}. Runs whenever a started queue has no consumers. */
@LoopOwned
public final class QueueExpiryTimer {

    private final QueueState queue;
    private Loop.@Nullable Timer timer;
    private boolean wasEmpty;

    public QueueExpiryTimer(QueueState queue) {
        this.queue = queue;
    }

    public void restart() {
        wasEmpty = false;
        stop();
        long millis = queue.options().expiresMillis();
        if (millis != QueueOptions.NONE && queue.consumers.isEmpty() && !queue.isRemoved()) {
            timer = queue.loop().schedule(TimeUnit.MILLISECONDS.toNanos(millis), this::onExpired);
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
