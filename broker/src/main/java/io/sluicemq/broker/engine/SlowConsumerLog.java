package io.sluicemq.broker.engine;

import io.sluicemq.api.operate.Event;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.SlowConsumer;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts and logs one loop's slow consumers. Logging is rate-limited because clients can trigger it at will. */
@LoopOwned
final class SlowConsumerLog {

    private static final Logger LOG = LoggerFactory.getLogger(SlowConsumerLog.class);

    private final Loop loop;
    private final EventRing events;
    private final long[] byAction = new long[SlowConsumer.Action.values().length];
    private final LogLimit found = new LogLimit(TimeUnit.SECONDS.toNanos(10), 50);
    private final LogLimit ended = new LogLimit(TimeUnit.SECONDS.toNanos(10), 50);
    private final LogLimit cycled = new LogLimit(TimeUnit.SECONDS.toNanos(10), 10);

    SlowConsumerLog(Loop loop, EventRing events) {
        this.loop = loop;
        this.events = events;
    }

    void count(SlowConsumer.Action action) {
        byAction[action.ordinal()]++;
    }

    /** The number of detections that led to this action. */
    long found(SlowConsumer.Action action) {
        return byAction[action.ordinal()];
    }

    void slow(SlowConsumer consumer, SlowConsumer.Action action) {
        events.add(
                Event.Kind.SLOW_CONSUMER, consumer.virtualHost(), consumer.queue(),
                who(consumer) + " is too slow: " + String.join(", ", consumer.exceeded()) + "; " + words(action));
        long times = found.take(loop.nanoTime());
        if (times > 0) {
            LogEvent.CONSUMER_SLOW.log(LOG,
                    "Slow consumer detected: {} is too slow for {} ms: {}; backlog: {} messages, {} bytes{}{}{}; {}{}",
                    who(consumer), consumer.sinceMillis(), String.join(", ", consumer.exceeded()),
                    consumer.measure().messages(), consumer.measure().bytes(), age(consumer), rate(consumer),
                    consumer.others() == 0 ? "" : ", other consumers: " + consumer.others(),
                    words(action), more(times));
        }
    }

    void ended(SlowConsumer consumer, SlowConsumer.End end) {
        long times = ended.take(loop.nanoTime());
        if (times > 0) {
            LogEvent.CONSUMER_NOT_SLOW.log(LOG,
                    "Slow consumer cleared: {} after {} ms: {}{}", who(consumer), consumer.sinceMillis(),
                    switch (end) {
                        case RECOVERED -> "the consumer caught up or was paused by its client";
                        case GONE -> "the consumer or queue was removed";
                        case ATTENDED -> "a consumer attached";
                        case OTHER_RULE -> "the slow consumer settings changed";
                    }, more(times));
        }
    }

    void cycled(Queue queue, long messages, long bytes, long sinceMillis, long lackedMessages, long lackedBytes) {
        long times = cycled.take(loop.nanoTime());
        if (times > 0) {
            LogEvent.QUEUE_CYCLES.log(LOG,
                    "Dropped oldest messages from full {}: {} messages, {} bytes in {} ms; avoiding this needs"
                            + " capacity for {} more messages and {} more bytes{}",
                    queue, messages, bytes, sinceMillis, lackedMessages, lackedBytes, more(times));
        }
    }

    private static String more(long times) {
        return times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)";
    }

    private static String who(SlowConsumer consumer) {
        String where = "queue '" + consumer.queue() + "' in vhost '" + consumer.virtualHost() + "'";
        return consumer.client() == null
                ? "offline subscription of " + where
                : "consumer '" + consumer.tag() + "' of " + where + " on connection " + client(consumer.client());
    }

    private static String client(Object client) {
        return client instanceof ConnectedClient connected ? connected.description() : client.toString();
    }

    private static String age(SlowConsumer consumer) {
        return consumer.rule().maxAgeMillis() == ConsumerRule.NONE
                ? ""
                : ", oldest " + consumer.measure().oldestMillis() + " ms";
    }

    private static String rate(SlowConsumer consumer) {
        return consumer.measure().perSecond() < 0
                ? ""
                : String.format(Locale.ROOT, ", rate %.1f per second", consumer.measure().perSecond());
    }

    private static String words(SlowConsumer.Action action) {
        return switch (action) {
            case NONE -> "no action taken";
            case CUT -> "consumer disconnected";
            case CUT_AND_KEEP -> "consumer disconnected, subscription kept because delete-persistent is not set";
            case HOLD -> "producers blocked until the consumer catches up";
            case DELETE -> "queue deleted";
            case KEEP -> "queue kept because delete-persistent is not set";
            case KEEP_FOR_OWNER -> "queue kept because its owner is connected";
        };
    }
}
