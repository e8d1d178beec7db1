package io.sluicemq.api.message;

import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One message as selectors see it. Each value is decoded once, however many selectors read it. An instance is used by
 * one thread, and only while the message is being matched, because message memory does not count it.
 */
public final class MessageProperties {

    private static final Object ABSENT = new Object();

    private final Message message;

    private @Nullable Function<String, @Nullable Object> decoder;
    private Map<String, Object> values = Map.of();
    private Map<MessageFilter, Boolean> results = Map.of();

    public MessageProperties(Message message) {
        this.message = message;
    }

    public Message message() {
        return message;
    }

    /** Returns the {@link MessageFormat#selectorValue} of an identifier, or null if the message has none. */
    public @Nullable Object get(String identifier) {
        if (decoder == null) {
            decoder = message.format().selectorValues(message);
            values = new HashMap<>(4);
        }
        Object value = values.get(identifier);
        if (value == null) {
            value = Objects.requireNonNullElse(decoder.apply(identifier), ABSENT);
            values.put(identifier, value);
        }
        return ABSENT.equals(value) ? null : value;
    }

    /** Evaluates a filter in advance, so that {@link #satisfy} takes constant time for it. */
    public void evaluate(MessageFilter filter) {
        results = results.isEmpty() ? new IdentityHashMap<>() : results;
        results.put(filter, filter.matches(this));
    }

    /** Returns whether the message matches a filter. Every message matches null. */
    public boolean satisfy(@Nullable MessageFilter filter) {
        if (filter == null) {
            return true;
        }
        return !results.isEmpty() && results.get(filter) instanceof Boolean known ? known : filter.matches(this);
    }
}
