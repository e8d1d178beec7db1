package io.sluicemq.broker.routing;

import io.sluicemq.broker.routing.collection.PersistentMap;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** An immutable trie node with literal, {@code *} and {@code #} edges. Two {@code #} edges are never consecutive. */
final class TopicTrieNode<Q> {

    /** Up to this many literal children are stored in arrays; more are stored in a map. */
    static final int MAX_LINEAR = 8;

    private static final TopicWord[] NO_WORDS = {};

    private static final TopicTrieNode<?> EMPTY =
            new TopicTrieNode<>(BindingTargets.none(), NO_WORDS, array(0), null, null, null);

    /** Destinations of the patterns that end here. */
    private final BindingTargets<Q> targets;

    /** The {@code *} child, or null. */
    private final @Nullable TopicTrieNode<Q> star;

    /** The {@code #} child, or null. */
    private final @Nullable TopicTrieNode<Q> hash;

    /** Parallel to {@link #nodes}; empty if {@link #map} is used. */
    private final TopicWord[] words;

    private final TopicTrieNode<Q>[] nodes;

    private final @Nullable PersistentMap<TopicWord, TopicTrieNode<Q>> map;

    private TopicTrieNode(
            BindingTargets<Q> targets,
            TopicWord[] words,
            TopicTrieNode<Q>[] nodes,
            @Nullable PersistentMap<TopicWord, TopicTrieNode<Q>> map,
            @Nullable TopicTrieNode<Q> star,
            @Nullable TopicTrieNode<Q> hash) {
        this.targets = targets;
        this.words = words;
        this.nodes = nodes;
        this.map = map;
        this.star = star;
        this.hash = hash;
    }

    BindingTargets<Q> targets() {
        return targets;
    }

    @Nullable
    TopicTrieNode<Q> star() {
        return star;
    }

    @Nullable
    TopicTrieNode<Q> hash() {
        return hash;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> TopicTrieNode<Q> empty() {
        return (TopicTrieNode<Q>) EMPTY;
    }

    /** Returns the child for a literal word, or null. */
    @Nullable
    TopicTrieNode<Q> child(TopicWord word) {
        if (map != null) {
            return map.get(word);
        }
        int at = indexOf(word);
        return at < 0 ? null : nodes[at];
    }

    private boolean isEmpty() {
        return targets.isEmpty() && map == null && words.length == 0 && star == null && hash == null;
    }

    /** Returns the child for a literal or wildcard, or an empty node. */
    TopicTrieNode<Q> step(String word) {
        TopicTrieNode<Q> next = switch (word) {
            case "*" -> star;
            case "#" -> hash;
            default -> child(TopicWord.of(word));
        };
        return next != null ? next : empty();
    }

    TopicTrieNode<Q> withTargets(BindingTargets<Q> changed) {
        return new TopicTrieNode<>(changed, words, nodes, map, star, hash);
    }

    /** Returns a copy with the child replaced, pruning it if it is empty. */
    TopicTrieNode<Q> withStep(String word, TopicTrieNode<Q> child) {
        TopicTrieNode<Q> kept = child.isEmpty() ? null : child;
        return switch (word) {
            case "*" -> new TopicTrieNode<>(targets, words, nodes, map, kept, hash);
            case "#" -> new TopicTrieNode<>(targets, words, nodes, map, star, kept);
            default -> kept == null ? withoutChild(TopicWord.of(word)) : withChild(TopicWord.of(word), kept);
        };
    }

    private TopicTrieNode<Q> withChild(TopicWord word, TopicTrieNode<Q> child) {
        if (map != null) {
            return withMap(map.put(word, child));
        }
        int at = indexOf(word);
        if (at >= 0) {
            TopicTrieNode<Q>[] changed = nodes.clone();
            changed[at] = child;
            return withArray(words, changed);
        }
        if (words.length == MAX_LINEAR) {
            PersistentMap<TopicWord, TopicTrieNode<Q>> all = PersistentMap.empty();
            for (int i = 0; i < words.length; i++) {
                all = all.put(words[i], nodes[i]);
            }
            return withMap(all.put(word, child));
        }
        TopicWord[] moreWords = Arrays.copyOf(words, words.length + 1);
        moreWords[words.length] = word;
        TopicTrieNode<Q>[] moreNodes = Arrays.copyOf(nodes, words.length + 1);
        moreNodes[words.length] = child;
        return withArray(moreWords, moreNodes);
    }

    private TopicTrieNode<Q> withoutChild(TopicWord word) {
        if (map != null) {
            PersistentMap<TopicWord, TopicTrieNode<Q>> rest = map.remove(word);
            if (rest.size() > MAX_LINEAR / 2) {
                return withMap(rest);
            }
            // Convert back only at half the threshold, to avoid switching on every update.
            TopicWord[] restWords = new TopicWord[rest.size()];
            TopicTrieNode<Q>[] restNodes = array(rest.size());
            int i = 0;
            for (var entry : rest) {
                restWords[i] = entry.getKey();
                restNodes[i++] = entry.getValue();
            }
            return withArray(restWords, restNodes);
        }
        int at = indexOf(word);
        if (at < 0) {
            return this;
        }
        int last = words.length - 1;
        TopicWord[] fewerWords = Arrays.copyOf(words, last);
        TopicTrieNode<Q>[] fewerNodes = Arrays.copyOf(nodes, last);
        if (at < last) {
            fewerWords[at] = words[last];
            fewerNodes[at] = nodes[last];
        }
        return withArray(fewerWords, fewerNodes);
    }

    private int indexOf(TopicWord word) {
        for (int i = 0; i < words.length; i++) {
            if (words[i].equals(word)) {
                return i;
            }
        }
        return -1;
    }

    private TopicTrieNode<Q> withArray(TopicWord[] changedWords, TopicTrieNode<Q>[] changedNodes) {
        return new TopicTrieNode<>(targets, changedWords, changedNodes, null, star, hash);
    }

    private TopicTrieNode<Q> withMap(PersistentMap<TopicWord, TopicTrieNode<Q>> changed) {
        return new TopicTrieNode<>(targets, NO_WORDS, array(0), changed, star, hash);
    }

    @SuppressWarnings({"unchecked", "rawtypes"}) // generic array creation
    private static <Q> TopicTrieNode<Q>[] array(int length) {
        return new TopicTrieNode[length];
    }
}
