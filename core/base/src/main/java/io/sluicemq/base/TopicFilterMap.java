package io.sluicemq.base;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Values by topic filter: dot-separated words, where {@code *} matches one word and a final {@code #} zero or more. The
 * sorted filters form a trie that needs no nodes, so a common prefix is compared once, and a mismatch skips all filters
 * that share it. Not thread-safe.
 */
public final class TopicFilterMap<V> {

    /** @param text the filter with a dot after each word, so that the filters with a common word are adjacent */
    private record Filter<V>(String text, V value) {}

    private final List<Filter<V>> sorted = new ArrayList<>(0);

    public int size() {
        return sorted.size();
    }

    public @Nullable V get(String filter) {
        int index = indexOf(filter + ".");
        return index < 0 ? null : sorted.get(index).value;
    }

    /** Returns the previous value, or null. */
    public @Nullable V put(String filter, V value) {
        Filter<V> added = new Filter<>(filter + ".", value);
        int index = indexOf(added.text);
        if (index >= 0) {
            return sorted.set(index, added).value;
        }
        sorted.add(-index - 1, added);
        return null;
    }

    /** Returns the previous value, or null. */
    public @Nullable V remove(String filter) {
        int index = indexOf(filter + ".");
        return index < 0 ? null : sorted.remove(index).value;
    }

    private int indexOf(String text) {
        int index = search(0, size(), 0, text, false);
        return index < size() && sorted.get(index).text.equals(text) ? index : -index - 1;
    }

    /** Passes on the value of each filter that matches. The action must not change this map. */
    public void forEachMatch(String topic, Consumer<V> action) {
        if (!sorted.isEmpty()) {
            match(0, size(), 0, topic + ".", 0, action);
        }
    }

    /** The filters in {@code [low, high)} have the same first {@code offset} characters, which match up to {@code at}. */
    private void match(int low, int high, int offset, String topic, int at, Consumer<V> action) {
        if (high - low == 1) {
            if (matchesRest(sorted.get(low).text, offset, topic, at)) {
                action.accept(sorted.get(low).value);
            }
            return;
        }
        int rest = search(low, high, offset, "#.", false);
        if (rest < high && sorted.get(rest).text.startsWith("#.", offset)) {
            action.accept(sorted.get(rest).value);
        }
        if (at == topic.length()) {
            if (sorted.get(low).text.length() == offset) {
                action.accept(sorted.get(low).value);
            }
            return;
        }
        int next = topic.indexOf('.', at) + 1;
        String word = topic.substring(at, next);
        for (String step : word.equals("*.") || word.equals("#.") ? List.of("*.") : List.of("*.", word)) {
            int from = search(low, high, offset, step, false);
            int to = search(from, high, offset, step, true);
            if (from < to) {
                match(from, to, offset + step.length(), topic, next, action);
            }
        }
    }

    private static boolean matchesRest(String filter, int offset, String topic, int from) {
        int at = from;
        boolean wordStart = true;
        for (int i = offset; i < filter.length(); i++) {
            char next = filter.charAt(i);
            boolean wildcard = wordStart && (next == '*' || next == '#') && filter.charAt(i + 1) == '.';
            if (wildcard && next == '#') {
                return true;
            } else if (at == topic.length() || (!wildcard && topic.charAt(at) != next)) {
                return false;
            }
            at = wildcard ? topic.indexOf('.', at) : at + 1;
            wordStart = next == '.';
        }
        return at == topic.length();
    }

    /** Returns the first filter that continues with the text or a greater one; if {@code above}, only a greater one. */
    private int search(int from, int to, int offset, String text, boolean above) {
        int low = from;
        int high = to;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (compare(sorted.get(middle).text, offset, text) < (above ? 1 : 0)) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private static int compare(String filter, int offset, String text) {
        for (int i = 0; i < text.length(); i++) {
            int order = offset + i == filter.length() ? -1 : filter.charAt(offset + i) - text.charAt(i);
            if (order != 0) {
                return order;
            }
        }
        return 0;
    }
}
