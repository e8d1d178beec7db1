package io.sluicemq.broker.feature.history;

import org.agrona.collections.Long2LongHashMap;

/** A set of {@link io.sluicemq.api.message.HistoryId#number}s. Consecutive numbers take a few bits each. */
final class MessageNumberSet {
    private static final int WORD_SHIFT = 6;

    private final Long2LongHashMap words = new Long2LongHashMap(0);

    void set(long number, boolean present) {
        long word = words.get(keyOf(number));
        word = present ? word | 1L << number : word & ~(1L << number);
        if (word == 0) {
            words.remove(keyOf(number));
        } else {
            words.put(keyOf(number), word);
        }
    }

    boolean contains(long number) {
        return (words.get(keyOf(number)) & 1L << number) != 0;
    }

    private static long keyOf(long number) {
        return (number >>> WORD_SHIFT) + 1;
    }

    void addAll(MessageNumberSet other) {
        other.words.forEachLong((key, word) -> words.put(key, words.get(key) | word));
    }

    void removeAll(MessageNumberSet other) {
        other.words.forEachLong((key, word) -> {
            long rest = words.remove(key) & ~word;
            if (rest != 0) {
                words.put(key, rest);
            }
        });
    }

    void retainAll(MessageNumberSet other) {
        MessageNumberSet rest = new MessageNumberSet();
        rest.addAll(this);
        rest.removeAll(other);
        removeAll(rest);
    }

    boolean isEmpty() {
        return words.isEmpty();
    }

    long size() {
        return words.values().stream().mapToLong(Long::bitCount).sum();
    }

    long memoryBytes() {
        return 2L * Long.BYTES * words.capacity();
    }
}
