package io.sluicemq.broker.queue;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;

/** Deletes a queue that stays unused for {@code x-expires}. Runs whenever a started queue has no consumers. */
@LoopOwned
final class QueueExpiryTimer {

    private final Queue queue;
    private final QueueConsumers consumers;
    private final long millis;
    private final Loop loop;
    private Loop.Timer timer;

    QueueExpiryTimer(Queue queue, QueueConsumers consumers, Loop loop) {
        this.queue = queue;
        this.consumers = consumers;
        this.millis = queue.options().expiresMillis();
        this.loop = loop;
    }

    void restart() {
        stop();
        if (millis != QueueOptions.NONE && consumers.isEmpty() && !queue.isRemoved()) {
            timer = loop.schedule(TimeUnit.MILLISECONDS.toNanos(millis), queue::remove);
        }
    }

    void stop() {
        if (timer != null) {
            timer.cancel();
            timer = null;
        }
    }
}
