package io.sluicemq.api.topology;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A subscription's definition. It is stored in the queue arguments, so it shares the queue's lifetime:
 *
 * <pre>
 * x-topic      the topic, or the exchange
 * x-key        the binding key, if one was requested
 * x-filter     a selector, as text
 * x-no-local   the client ID whose messages are excluded
 * x-shared     true, if several consumers may share it
 * </pre>
 *
 * <p>{@code key}, {@code selector} and {@code noLocal} are null if not set.
 */
public record SubscriptionInfo(
        @Nullable String topic, @Nullable String key, @Nullable String selector, @Nullable String noLocal,
        boolean shared) {

    private static final String TOPIC = QueueSpec.SUBSCRIPTION_TOPIC;
    private static final String KEY = QueueSpec.SUBSCRIPTION_KEY;
    private static final String FILTER = "x-filter";
    private static final String NO_LOCAL = "x-no-local";
    private static final String SHARED = "x-shared";

    /** Reads the queue arguments. The topic is null if the queue is not a subscription. */
    public static SubscriptionInfo of(Map<String, @Nullable Object> arguments) {
        return new SubscriptionInfo(
                text(arguments, TOPIC), text(arguments, KEY), text(arguments, FILTER), text(arguments, NO_LOCAL),
                Boolean.TRUE.equals(arguments.get(SHARED)));
    }

    private static @Nullable String text(Map<String, @Nullable Object> arguments, String name) {
        Object value = arguments.get(name);
        return value == null ? null : value.toString();
    }

    /**
     * Returns whether a request resumes this subscription instead of replacing it. {@link MessageFilter#CONVERT_TEXT}
     * does not count, so that a subscriber keeps its messages when it changes between STOMP and JMS.
     */
    public boolean isResumedBy(SubscriptionInfo request) {
        return withoutConversion().equals(request.withoutConversion());
    }

    private SubscriptionInfo withoutConversion() {
        return selector == null || !selector.startsWith(MessageFilter.CONVERT_TEXT)
                ? this
                : new SubscriptionInfo(topic, key, selector.substring(MessageFilter.CONVERT_TEXT.length()), noLocal,
                        shared);
    }

    /** Returns the queue arguments in a new, mutable map. */
    public Map<String, @Nullable Object> arguments() {
        Map<String, @Nullable Object> arguments = new HashMap<>(AddressOperations.WITH_PRIORITIES);
        put(arguments, TOPIC, topic);
        put(arguments, KEY, key);
        put(arguments, FILTER, selector);
        put(arguments, NO_LOCAL, noLocal);
        put(arguments, SHARED, shared ? true : null);
        return arguments;
    }

    private static void put(Map<String, @Nullable Object> arguments, String name, @Nullable Object value) {
        if (value != null) {
            arguments.put(name, value);
        }
    }
}
