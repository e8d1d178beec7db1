package io.sluicemq.broker.routing;

import java.util.Arrays;

/**
 * Matches a routing key against the topic trie breadth-first, without backtracking. Reused by one {@link TargetQueueSet}.
 *
 * <p>A literal or {@code *} node is reached at most once per word, and a {@code #} node stays active once reached. The
 * work is therefore bounded by the number of words times the number of matching nodes.
 */
final class TopicMatcher<Q> {

    private final TopicWord word = new TopicWord();

    /** The active literal and {@code *} nodes. */
    private TopicTrieNode<Q>[] level = array(8);

    private int levelSize;

    private TopicTrieNode<Q>[] nextLevel = array(8);

    private int nextLevelSize;

    /** The active {@code #} nodes. */
    private final DistinctList<TopicTrieNode<Q>> open = new DistinctList<>();

    private boolean matched;
    private long steps;

    /** The total of nodes visited and queues added, for complexity tests. */
    long steps() {
        return steps;
    }

    /** Adds the targets of the patterns matching {@code key}; returns whether any matched. */
    boolean match(TopicTrieNode<Q> root, String key, TargetQueueSet<Q> out) {
        matched = false;
        try {
            walk(root, key, out);
        } finally {
            clear();
        }
        return matched;
    }

    private void walk(TopicTrieNode<Q> root, String key, TargetQueueSet<Q> out) {
        enter(root, out);
        int start = 0;
        while (!key.isEmpty() && start <= key.length()) {
            advance();
            if (levelSize == 0 && open.size() == 0) {
                break;
            }
            int dot = key.indexOf('.', start);
            int end = dot < 0 ? key.length() : dot;
            word.set(key, start, end);
            start = end + 1;
            out.charge(TargetQueueSet.STEP_COST * (levelSize + open.size()));
            // Nodes activated by this word apply only to later words.
            int openBefore = open.size();
            for (int n = 0; n < levelSize; n++) {
                step(level[n], out);
            }
            for (int n = 0; n < openBefore; n++) {
                step(open.get(n), out);
            }
        }
        for (int n = 0; n < nextLevelSize; n++) {
            collect(nextLevel[n].targets(), out);
        }
    }

    private void step(TopicTrieNode<Q> node, TargetQueueSet<Q> out) {
        steps++;
        TopicTrieNode<Q> child = node.child(word);
        if (child != null) {
            enter(child, out);
        }
        if (node.star() != null) {
            enter(node.star(), out);
        }
    }

    private void enter(TopicTrieNode<Q> node, TargetQueueSet<Q> out) {
        steps++;
        if (nextLevelSize == nextLevel.length) {
            nextLevel = Arrays.copyOf(nextLevel, 2 * nextLevelSize);
        }
        nextLevel[nextLevelSize++] = node;
        if (node.hash() != null) {
            open(node.hash(), out);
        }
    }

    /** A pattern ending in {@code #} matches regardless of the remaining words. */
    private void open(TopicTrieNode<Q> node, TargetQueueSet<Q> out) {
        steps++;
        if (open.add(node)) {
            collect(node.targets(), out);
        }
    }

    private void collect(BindingTargets<Q> targets, TargetQueueSet<Q> out) {
        if (!targets.isEmpty()) {
            matched = true;
            steps += targets.queues().size();
            out.addAll(targets);
        }
    }

    private void advance() {
        TopicTrieNode<Q>[] done = level;
        int doneSize = levelSize;
        level = nextLevel;
        levelSize = nextLevelSize;
        nextLevel = done;
        nextLevelSize = 0;
        Arrays.fill(done, 0, doneSize, null);
    }

    private void clear() {
        Arrays.fill(level, 0, levelSize, null);
        Arrays.fill(nextLevel, 0, nextLevelSize, null);
        levelSize = 0;
        nextLevelSize = 0;
        open.clear();
        word.clear();
    }

    @SuppressWarnings({"unchecked", "rawtypes"}) // generic array creation
    private static <Q> TopicTrieNode<Q>[] array(int length) {
        return new TopicTrieNode[length];
    }
}
