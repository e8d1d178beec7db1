package io.sluicemq.broker.settings;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Selects slow-consumer settings by a queue's topic bindings: the first rule that covers any binding key applies. A
 * rule covers a key if it matches every topic that the key matches. Patterns use topic exchange syntax, including empty
 * words (0-9-1 §3.1.3.3). Immutable.
 */
public final class SlowConsumerTopicRules {

    public static final SlowConsumerTopicRules NONE = new SlowConsumerTopicRules(List.of());

    public static final int NO_RULE = -1;

    private static final String ANY_WORD = "*";
    private static final String ANY_WORDS = "#";

    /** Represents every word that is not a literal of the pattern. */
    private static final String OTHER = "\u0000";

    /** Bounds the work for client-chosen keys. An undecided comparison counts as not covered. */
    private static final int MAX_STEPS = 4096;

    /** The settings for queues with a binding covered by {@code key}. */
    public record TopicRule(String key, SlowConsumerSettings consumer) {}

    private final List<TopicRule> rules;

    public SlowConsumerTopicRules(List<TopicRule> rules) {
        this.rules = List.copyOf(rules);
    }

    public List<TopicRule> rules() {
        return rules;
    }

    public boolean isEmpty() {
        return rules.isEmpty();
    }

    /** Returns the settings for a queue with these topic binding keys, or null. */
    public SlowConsumerSettings of(Collection<String> bindingKeys) {
        int first = bindingKeys.stream()
                .mapToInt(this::firstCovering)
                .filter(rule -> rule != NO_RULE)
                .min()
                .orElse(NO_RULE);
        return first == NO_RULE ? null : rules.get(first).consumer();
    }

    /** Returns the index of the first rule that covers the key, or {@link #NO_RULE}. */
    public int firstCovering(String bindingKey) {
        for (int i = 0; i < rules.size(); i++) {
            if (covers(rules.get(i).key(), bindingKey)) {
                return i;
            }
        }
        return NO_RULE;
    }

    /** Whether all topics that {@code key} matches are matched by {@code pattern}. */
    public static boolean covers(String pattern, String key) {
        String[] wide = words(pattern);
        String[] narrow = words(key);
        Set<String> literals = new LinkedHashSet<>(List.of(wide));
        literals.remove(ANY_WORD);
        literals.remove(ANY_WORDS);
        List<String> all = new ArrayList<>(literals);
        all.add(OTHER);
        // Product automaton: a position in the key and the set of possible positions in the pattern.
        record Step(int at, BitSet states) {}
        ArrayDeque<Step> open = new ArrayDeque<>();
        Set<Step> seen = new HashSet<>();
        BitSet begin = new BitSet();
        reach(wide, 0, begin);
        open.add(new Step(0, begin));
        while (!open.isEmpty()) {
            Step step = open.poll();
            if (!seen.add(step)) {
                continue;
            }
            if (seen.size() > MAX_STEPS) {
                return false;
            }
            if (step.at == narrow.length) {
                if (!step.states.get(wide.length)) {
                    return false;
                }
                continue;
            }
            String word = narrow[step.at];
            if (word.equals(ANY_WORDS)) {
                open.add(new Step(step.at + 1, step.states));
                for (String each : all) {
                    open.add(new Step(step.at, after(wide, step.states, each)));
                }
            } else if (word.equals(ANY_WORD)) {
                for (String each : all) {
                    open.add(new Step(step.at + 1, after(wide, step.states, each)));
                }
            } else {
                open.add(new Step(step.at + 1, after(wide, step.states, word)));
            }
        }
        return true;
    }

    private static BitSet after(String[] pattern, BitSet states, String word) {
        BitSet next = new BitSet();
        for (int at = states.nextSetBit(0); at >= 0 && at < pattern.length; at = states.nextSetBit(at + 1)) {
            if (pattern[at].equals(ANY_WORDS)) {
                reach(pattern, at, next);
            } else if (pattern[at].equals(ANY_WORD) || pattern[at].equals(word)) {
                reach(pattern, at + 1, next);
            }
        }
        return next;
    }

    /** Adds a state and those reached by letting {@code #} match zero words. */
    private static void reach(String[] pattern, int from, BitSet states) {
        int at = from;
        states.set(at);
        while (at < pattern.length && pattern[at].equals(ANY_WORDS)) {
            states.set(++at);
        }
    }

    private static String[] words(String key) {
        return key.isEmpty() ? new String[0] : key.split("\\.", -1);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof SlowConsumerTopicRules topics && rules.equals(topics.rules);
    }

    @Override
    public int hashCode() {
        return rules.hashCode();
    }

    @Override
    public String toString() {
        return "TopicRules" + rules;
    }
}
