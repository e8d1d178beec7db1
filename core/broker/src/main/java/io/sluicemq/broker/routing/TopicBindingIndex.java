package io.sluicemq.broker.routing;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The bindings of a topic exchange, stored in a trie of dot-separated words.
 *
 * <p>{@code *} matches one word and {@code #} zero or more (0-9-1 §3.1.3.3). Words may be empty: {@code a..b} has
 * three. The empty key has none, so it matches {@code #} but not {@code *}.
 */
record TopicBindingIndex<Q>(TopicTrieNode<Q> root) implements BindingIndex<Q> {

    @Override
    public TopicBindingIndex<Q> with(Binding binding, @Nullable Q queue) {
        return updated(binding, targets -> targets.with(binding, queue));
    }

    @Override
    public TopicBindingIndex<Q> without(Binding binding, @Nullable Q queue) {
        return updated(binding, targets -> targets.without(binding, queue));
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

    /** Copies the path with its last node's targets changed, and returns the index with the new root. */
    private TopicBindingIndex<Q> updated(Binding binding, UnaryOperator<BindingTargets<Q>> change) {
        List<String> pattern = patternOf(binding.routingKey());
        List<TopicTrieNode<Q>> path = path(pattern);
        TopicTrieNode<Q> child = path.getLast().withTargets(change.apply(path.getLast().targets()));
        for (int i = pattern.size() - 1; i >= 0; i--) {
            child = path.get(i).withStep(pattern.get(i), child);
        }
        return new TopicBindingIndex<>(child);
    }

    /**
     * Splits a pattern into words. A run of wildcards becomes its stars and at most one final {@code #}, which is
     * equivalent, because the matcher visits each {@code #} again for every later word.
     */
    private static List<String> patternOf(String key) {
        List<String> words = new ArrayList<>();
        if (key.isEmpty()) {
            return words;
        }
        for (String word : key.split("\\.", -1)) {
            boolean followsHash = !words.isEmpty() && words.getLast().equals("#");
            if (followsHash && word.equals("*")) {
                words.add(words.size() - 1, word);
            } else if (!followsHash || !word.equals("#")) {
                words.add(word);
            }
        }
        return words;
    }
}
