package io.sluicemq.selector;

import io.sluicemq.api.message.Message;
import org.jspecify.annotations.Nullable;

/** The message of one evaluation. Each property is decoded at most once, however often the selector names it. */
final class SelectorInput {

    private static final Object ABSENT = new Object();
    private static final Object[] NO_CACHE = {};

    private final Message message;
    private final Object[] cache;

    /** @param cacheSize exceeds the index of every name that is repeated */
    SelectorInput(Message message, int cacheSize) {
        this.message = message;
        this.cache = cacheSize == 0 ? NO_CACHE : new Object[cacheSize];
    }

    /** Returns null if the message has no such property. */
    @Nullable
    Object value(String name, int index) {
        if (index < cache.length && cache[index] != null) {
            return ABSENT.equals(cache[index]) ? null : cache[index];
        }
        Object value = message.format().selectorValue(message, name);
        if (index < cache.length) {
            cache[index] = value == null ? ABSENT : value;
        }
        return value;
    }
}
