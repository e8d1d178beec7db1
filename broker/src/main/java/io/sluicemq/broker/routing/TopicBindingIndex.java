package io.sluicemq.broker.routing;

import java.util.ArrayList;
import java.util.List;

/**
 * The bindings of a topic exchange, stored in a trie of dot-separated words.
 *
 * <p>{@code *} matches one word and {@code #} zero or more (0-9-1 §3.1.3.3). Words may be empty: {@code a..b} has
 * three. The empty key has none, so it matches {@code #} but not {@code *}.
 */
final class TopicBindingIndex<Q> implements BindingIndex<Q> {

    private static final TopicBindingIndex<?> EMPTY = new TopicBindingIndex<>(TopicTrieNode.empty());

    private final TopicTrieNode<Q> root;

    private TopicBindingIndex(TopicTrieNode<Q> root) {
        this.root = root;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> TopicBindingIndex<Q> empty() {
        return (TopicBindingIndex<Q>) EMPTY;
    }

    @Override
    public TopicBindingIndex<Q> with(Binding binding, Q queue) {
        List<String> pattern = patternOf(binding.routingKey());
        List<TopicTrieNode<Q>> path = path(pattern);
        TopicTrieNode<Q> end = path.getLast();
        return new TopicBindingIndex<>(rebuilt(pattern, path, end.withTargets(end.targets.with(binding, queue))));
    }

    @Override
    public TopicBindingIndex<Q> without(Binding binding, Q queue) {
        List<String> pattern = patternOf(binding.routingKey());
        List<TopicTrieNode<Q>> path = path(pattern);
        TopicTrieNode<Q> end = path.getLast();
        return new TopicBindingIndex<>(rebuilt(pattern, path, end.withTargets(end.targets.without(binding, queue))));
    }

    @Override
    public boolean match(String routingKey, MessageHeaderSupplier headers, TargetQueueSet<Q> out) {
        return out.topicMatcher().match(root, routingKey, out);
    }

    /** Returns the root and one node per word, substituting empty nodes for missing ones. */
    private List<TopicTrieNode<Q>> path(List<String> pattern) {
        List<TopicTrieNode<Q>> path = new ArrayList<>(pattern.size() + 1);
        path.add(root);
        for (String word : pattern) {
            path.add(path.getLast().step(word));
        }
        return path;
    }

    /** Copies the path with its last node replaced by {@code end}, and returns the new root. */
    private static <Q> TopicTrieNode<Q> rebuilt(List<String> pattern, List<TopicTrieNode<Q>> path,
            TopicTrieNode<Q> end) {
        TopicTrieNode<Q> child = end;
        for (int i = pattern.size() - 1; i >= 0; i--) {
            child = path.get(i).withStep(pattern.get(i), child);
        }
        return child;
    }

    /** Splits a pattern into words, collapsing consecutive {@code #}. */
    private static List<String> patternOf(String key) {
        List<String> words = new ArrayList<>();
        if (key.isEmpty()) {
            return words;
        }
        int start = 0;
        while (start <= key.length()) {
            int dot = key.indexOf('.', start);
            int end = dot < 0 ? key.length() : dot;
            String word = key.substring(start, end);
            if (!(word.equals("#") && !words.isEmpty() && words.getLast().equals("#"))) {
                words.add(word);
            }
            start = end + 1;
        }
        return words;
    }
}
