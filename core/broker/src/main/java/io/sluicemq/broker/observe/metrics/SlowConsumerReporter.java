package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.admin.BrokerEvent.Field;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.observe.event.EventSource;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts and logs one loop's slow consumers. Logging is rate-limited because clients can trigger it at will. */
@LoopOwned
public final class SlowConsumerReporter {

    private static final Logger LOG = LoggerFactory.getLogger(SlowConsumerReporter.class);

    private final Loop loop;
    private final LoopCounters counters;
    private final EventSource events;
    private final long[] byAction = new long[SlowConsumerEvent.Action.values().length];
    private final LogRateLimiter found = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 50);
    private final LogRateLimiter ended = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 50);
    private final LogRateLimiter nearShare = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);
    private final LogRateLimiter cycled = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);

    SlowConsumerReporter(Loop loop, LoopCounters counters, EventSource events) {
        this.loop = loop;
        this.counters = counters;
        this.events = events;
    }

    /** The number of detections that led to this action. */
    public long found(SlowConsumerEvent.Action action) {
        return byAction[action.ordinal()];
    }

    /** Reports that a consumer or offline subscription has become slow, and the action taken. */
    public void onSlow(SlowConsumerEvent consumer, SlowConsumerEvent.Action action) {
        counters.increment(Counter.SLOW_CONSUMERS);
        counters.increment(Counter.SLOW_CONSUMERS_FOUND);
        byAction[action.ordinal()]++;
        if (action == SlowConsumerEvent.Action.DISCONNECT || action == SlowConsumerEvent.Action.DISCONNECT_AND_KEEP) {
            counters.increment(Counter.CONSUMERS_DISCONNECTED);
        }
        events.emit(
                BrokerEvent.Kind.SLOW_CONSUMER, consumer.virtualHost(), consumer.queue(),
                subject(consumer) + " is too slow: " + String.join(", ", consumer.exceeded()) + "; "
                        + describe(action),
                Map.of(Field.QUEUE, consumer.queue(), Field.CONSUMER_TAG, consumer.tag(),
                        Field.CONNECTION, Objects.toString(consumer.client(), "")));
        LogEvent.CONSUMER_SLOW.log(LOG, found, loop.nanoTime(),
                "Slow consumer detected: {} is too slow for {} ms: {}; backlog: {} messages, {} bytes{}{}{}; {}",
                subject(consumer), consumer.sinceMillis(), String.join(", ", consumer.exceeded()),
                consumer.lag().messages(), consumer.lag().bytes(), age(consumer), rate(consumer),
                consumer.others() == 0 ? "" : ", other consumers: " + consumer.others(), describe(action));
    }

    public void onSlowEnded(SlowConsumerEvent consumer, SlowConsumerEvent.EndReason end) {
        counters.decrement(Counter.SLOW_CONSUMERS);
        LogEvent.CONSUMER_RECOVERED.log(LOG, ended, loop.nanoTime(), "Slow consumer cleared: {} after {} ms: {}",
                subject(consumer), consumer.sinceMillis(),
                switch (end) {
                    case RECOVERED -> "the consumer caught up or was paused by its client";
                    case REMOVED -> "the consumer or queue was removed";
                    case CONSUMER_ATTACHED -> "a consumer attached";
                    case SETTINGS_CHANGED -> "the slow consumer settings changed";
                });
    }

    /** Reports the deletion of a temporary subscription that has reached a limit, which a noun phrase names. */
    public void onSubscriptionEnded(Holder queue, String limit, long messages, int consumers) {
        counters.increment(Counter.SUBSCRIPTIONS_ENDED);
        counters.add(Counter.CONSUMERS_DISCONNECTED, consumers);
        String text = "Temporary subscription deleted, and its readers disconnected: " + queue + " reached " + limit
                + " with " + messages + " messages";
        emit(queue, text);
        LogEvent.SUBSCRIPTION_ENDED.log(LOG, found, loop.nanoTime(), "{}", text);
    }

    /** Reports that a queue which will be kept at its share has used half of it. */
    public void onNearShare(Holder queue, Resource resource, long messages) {
        counters.increment(Counter.SUBSCRIPTIONS_NEAR_SHARE);
        String text = "Subscription will block its producers: " + queue + " holds " + messages
                + " messages, and half of its share of " + resource.description() + " is in use";
        emit(queue, text);
        LogEvent.SUBSCRIPTION_NEAR_SHARE.log(LOG, nearShare, loop.nanoTime(), "{}", text);
    }

    /** Reports that a lasting subscription will grow beyond the limit that its user has chosen. */
    public void onLimitIgnored(Holder queue) {
        LogEvent.SUBSCRIPTION_LIMIT_IGNORED.log(LOG, nearShare, loop.nanoTime(),
                "The limit of {} does not apply, because its user may not publish to all that it subscribes to", queue);
    }

    public void onNearShareEnded() {
        counters.decrement(Counter.SUBSCRIPTIONS_NEAR_SHARE);
    }

    private void emit(Holder queue, String text) {
        events.emit(BrokerEvent.Kind.SLOW_CONSUMER, queue.enclosing(Holder.Kind.VIRTUAL_HOST).name(), queue.name(),
                text,
                Map.of(Field.QUEUE, queue.name(), Field.CONSUMER_TAG, "", Field.CONNECTION, ""));
    }

    /** Reports drops in the last {@code sinceMillis}; the shortfall is the extra capacity needed to avoid them. */
    public void onRingDrops(String queue, long messages, long bytes, long sinceMillis, long shortfallMessages,
            long shortfallBytes) {
        LogEvent.OLDEST_MESSAGES_DROPPED.log(LOG, cycled, loop.nanoTime(),
                "Dropped oldest messages from full {}: {} messages, {} bytes in {} ms; avoiding this needs"
                        + " capacity for {} more messages and {} more bytes",
                queue, messages, bytes, sinceMillis, shortfallMessages, shortfallBytes);
    }

    private static String subject(SlowConsumerEvent consumer) {
        String where = "queue '" + consumer.queue() + "' in vhost '" + consumer.virtualHost() + "'";
        return consumer.client() == null
                ? "offline subscription of " + where
                : "consumer '" + consumer.tag() + "' of " + where + " on connection " + consumer.client().description();
    }

    private static String age(SlowConsumerEvent consumer) {
        return consumer.settings().maxAgeMillis() == SlowConsumerSettings.NONE
                ? ""
                : ", oldest " + consumer.lag().oldestMillis() + " ms";
    }

    private static String rate(SlowConsumerEvent consumer) {
        return consumer.lag().perSecond() < 0
                ? ""
                : String.format(Locale.ROOT, ", rate %.1f per second", consumer.lag().perSecond());
    }

    private static String describe(SlowConsumerEvent.Action action) {
        return switch (action) {
            case NONE -> "no action taken";
            case DISCONNECT -> "consumer disconnected";
            case DISCONNECT_AND_KEEP -> "consumer disconnected, subscription kept because delete-persistent is not set";
            case BLOCK -> "producers blocked until the consumer catches up";
            case DELETE -> "queue deleted";
            case KEEP -> "queue kept because delete-persistent is not set";
            case KEEP_FOR_OWNER -> "queue kept because its owner is connected";
        };
    }
}
