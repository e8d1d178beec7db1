package io.sluicemq.broker.routing;

import io.vavr.collection.HashMap;
import java.util.Arrays;

/** An immutable trie node with literal, {@code *} and {@code #} edges. Two {@code #} edges are never consecutive. */
final class TopicNode<Q> {

    /** Up to this many literal children are stored in arrays; more are stored in a map. */
    static final int FEW = 8;

    private static final Word[] NO_WORDS = {};

    private static final TopicNode<?> EMPTY = new TopicNode<>(Targets.none(), NO_WORDS, null, null, null, null);

    /** Destinations of the patterns that end here. */
    final Targets<Q> targets;

    /** The {@code *} child, or null. */
    final TopicNode<Q> star;

    /** The {@code #} child, or null. */
    final TopicNode<Q> hash;

    /** Parallel to {@link #nodes}; null if {@link #map} is used. */
    private final Word[] words;

    private final TopicNode<Q>[] nodes;

    private final HashMap<Word, TopicNode<Q>> map;

    private TopicNode(
            Targets<Q> targets,
            Word[] words,
            TopicNode<Q>[] nodes,
            HashMap<Word, TopicNode<Q>> map,
            TopicNode<Q> star,
            TopicNode<Q> hash) {
        this.targets = targets;
        this.words = words;
        this.nodes = nodes;
        this.map = map;
        this.star = star;
        this.hash = hash;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> TopicNode<Q> empty() {
        return (TopicNode<Q>) EMPTY;
    }

    /** Returns the child for a literal word, or null. */
    TopicNode<Q> child(Word word) {
        if (words == null) {
            return map.getOrElse(word, null);
        }
        for (int i = 0; i < words.length; i++) {
            if (words[i].equals(word)) {
                return nodes[i];
            }
        }
        return null;
    }

    private boolean isUseless() {
        return targets.isEmpty() && words != null && words.length == 0 && star == null && hash == null;
    }

    /** Returns the child for a literal or wildcard, or an empty node. */
    TopicNode<Q> step(String word) {
        TopicNode<Q> next = switch (word) {
            case "*" -> star;
            case "#" -> hash;
            default -> child(Word.of(word));
        };
        return next != null ? next : empty();
    }

    TopicNode<Q> withTargets(Targets<Q> changed) {
        return new TopicNode<>(changed, words, nodes, map, star, hash);
    }

    /** Returns a copy with the child replaced, pruning it if it is empty. */
    TopicNode<Q> withStep(String word, TopicNode<Q> child) {
        TopicNode<Q> kept = child.isUseless() ? null : child;
        return switch (word) {
            case "*" -> new TopicNode<>(targets, words, nodes, map, kept, hash);
            case "#" -> new TopicNode<>(targets, words, nodes, map, star, kept);
            default -> kept == null ? withoutChild(Word.of(word)) : withChild(Word.of(word), kept);
        };
    }

    private TopicNode<Q> withChild(Word word, TopicNode<Q> child) {
        if (words == null) {
            return many(map.put(word, child));
        }
        int at = indexOf(word);
        if (at >= 0) {
            TopicNode<Q>[] changed = nodes.clone();
            changed[at] = child;
            return few(words, changed);
        }
        if (words.length == FEW) {
            HashMap<Word, TopicNode<Q>> all = HashMap.empty();
            for (int i = 0; i < words.length; i++) {
                all = all.put(words[i], nodes[i]);
            }
            return many(all.put(word, child));
        }
        Word[] moreWords = Arrays.copyOf(words, words.length + 1);
        moreWords[words.length] = word;
        TopicNode<Q>[] moreNodes = nodes == null ? array(1) : Arrays.copyOf(nodes, words.length + 1);
        moreNodes[words.length] = child;
        return few(moreWords, moreNodes);
    }

    private TopicNode<Q> withoutChild(Word word) {
        if (words == null) {
            HashMap<Word, TopicNode<Q>> rest = map.remove(word);
            if (rest.size() > FEW / 2) {
                return many(rest);
            }
            // Convert back only at half the threshold, to avoid switching on every update.
            Word[] restWords = new Word[rest.size()];
            TopicNode<Q>[] restNodes = array(rest.size());
            int i = 0;
            for (var entry : rest) {
                restWords[i] = entry._1();
                restNodes[i++] = entry._2();
            }
            return few(restWords, restNodes);
        }
        int at = indexOf(word);
        if (at < 0) {
            return this;
        }
        int last = words.length - 1;
        if (last == 0) {
            return few(NO_WORDS, null);
        }
        Word[] fewerWords = Arrays.copyOf(words, last);
        TopicNode<Q>[] fewerNodes = Arrays.copyOf(nodes, last);
        if (at < last) {
            fewerWords[at] = words[last];
            fewerNodes[at] = nodes[last];
        }
        return few(fewerWords, fewerNodes);
    }

    private int indexOf(Word word) {
        for (int i = 0; i < words.length; i++) {
            if (words[i].equals(word)) {
                return i;
            }
        }
        return -1;
    }

    private TopicNode<Q> few(Word[] changedWords, TopicNode<Q>[] changedNodes) {
        return new TopicNode<>(targets, changedWords, changedNodes, null, star, hash);
    }

    private TopicNode<Q> many(HashMap<Word, TopicNode<Q>> changed) {
        return new TopicNode<>(targets, null, null, changed, star, hash);
    }

    @SuppressWarnings({"unchecked", "rawtypes"}) // generic array creation
    private static <Q> TopicNode<Q>[] array(int length) {
        return new TopicNode[length];
    }
}
