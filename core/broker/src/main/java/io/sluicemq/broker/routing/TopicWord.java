package io.sluicemq.broker.routing;

import org.jspecify.annotations.Nullable;

/** A reusable view of one word of a routing key, compared by content, so lookups allocate no substrings. */
final class TopicWord implements Comparable<TopicWord> {

    private String text = "";
    private int start;
    private int length;
    private int hash;

    static TopicWord of(String text) {
        TopicWord word = new TopicWord();
        word.set(text, 0, text.length());
        return word;
    }

    void set(String text, int start, int end) {
        int h = 0;
        for (int i = start; i < end; i++) {
            h = 31 * h + text.charAt(i);
        }
        this.text = text;
        this.start = start;
        this.length = end - start;
        this.hash = h;
    }

    void clear() {
        set("", 0, 0);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof TopicWord that
                && hash == that.hash
                && length == that.length
                && text.regionMatches(start, that.text, that.start, length);
    }

    @Override
    public int compareTo(TopicWord other) {
        int order = Integer.compare(length, other.length);
        for (int i = 0; order == 0 && i < length; i++) {
            order = Character.compare(text.charAt(start + i), other.text.charAt(other.start + i));
        }
        return order;
    }

    @Override
    public int hashCode() {
        return hash;
    }

    @Override
    public String toString() {
        return text.substring(start, start + length);
    }
}
