package io.sluicemq.base;

import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Message and byte counts by key, which any event loop may read and change. A key without messages has no entry, and
 * no count becomes negative.
 */
public final class KeyedUsage {

    public record Amount(long messages, long bytes) {
        public static final Amount ZERO = new Amount(0, 0);

        public Amount plus(Amount other) {
            return new Amount(messages + other.messages, bytes + other.bytes);
        }
    }

    private volatile ConcurrentHashMap<String, Amount> amounts = new ConcurrentHashMap<>();

    public Amount get(String key) {
        return amounts.getOrDefault(key, Amount.ZERO);
    }

    public void set(String key, long messages, long bytes) {
        if (messages == 0) {
            amounts.remove(key);
        } else {
            amounts.put(key, new Amount(messages, bytes));
        }
    }

    public void add(String key, Amount amount) {
        amounts.merge(key, amount, Amount::plus);
    }

    public void subtract(String key, Amount amount) {
        amounts.computeIfPresent(key, (_, before) -> rest(before, amount));
    }

    private static @Nullable Amount rest(Amount before, Amount amount) {
        return before.messages <= amount.messages
                ? null
                : new Amount(before.messages - amount.messages, Math.max(0, before.bytes - amount.bytes));
    }

    public int keys() {
        return amounts.size();
    }

    /** Also frees the table. A concurrent change may be lost. */
    public void clear() {
        amounts = new ConcurrentHashMap<>();
    }
}
