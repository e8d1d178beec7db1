package io.sluicemq.broker.capacity;

import io.sluicemq.api.DeadLetterSettings;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Limits, dead-letter and slow-consumer settings by address pattern. For each setting, the most specific matching
 * {@link AddressPattern} that defines it wins; ties go to the earlier rule. Patterns are stored in a trie. Immutable.
 */
public final class AddressSettings {

    public static final AddressSettings NONE = new AddressSettings(List.of());

    /**
     * The settings for one {@link AddressPattern}; null values are inherited from less specific rules. To clear an
     * inherited value use {@link AddressLimits#NONE}, {@link DeadLetterSettings#UNLIMITED} or {@link #NO_ADDRESS}.
     * Slow-consumer settings are inherited as a unit.
     */
    public record Rule(
            String match,
            Long maxBytes,
            Long maxMessages,
            AddressFullPolicy policy,
            Integer resumeThresholdPercent,
            Long pageLimitBytes,
            Long blockTimeoutNanos,
            Boolean closesChannel,
            Integer maxDeliveryAttempts,
            String deadLetterAddress,
            String expiryAddress,
            SlowConsumerSettings consumer) {

        public Rule(
                String match,
                Long maxBytes,
                Long maxMessages,
                AddressFullPolicy policy,
                Integer resumeThresholdPercent,
                Long pageLimitBytes,
                Long blockTimeoutNanos,
                Boolean closesChannel,
                Integer maxDeliveryAttempts,
                String deadLetterAddress,
                String expiryAddress) {
            this(
                    match, maxBytes, maxMessages, policy, resumeThresholdPercent, pageLimitBytes, blockTimeoutNanos,
                    closesChannel, maxDeliveryAttempts, deadLetterAddress, expiryAddress, null);
        }

        public Rule(String match, SlowConsumerSettings consumer) {
            this(match, null, null, null, null, null, null, null, null, null, null, consumer);
        }

        public Rule(
                String match,
                Long maxBytes,
                Long maxMessages,
                AddressFullPolicy policy,
                Integer resumeThresholdPercent,
                Long pageLimitBytes,
                Long blockTimeoutNanos,
                Boolean closesChannel) {
            this(
                    match, maxBytes, maxMessages, policy, resumeThresholdPercent, pageLimitBytes, blockTimeoutNanos,
                    closesChannel,
                    null, null, null);
        }

        /** Returns this rule with unset values taken from {@code defaults}. */
        public Rule withDefaults(Rule defaults) {
            return new Rule(
                    match,
                    or(maxBytes, defaults.maxBytes),
                    or(maxMessages, defaults.maxMessages),
                    or(policy, defaults.policy),
                    or(resumeThresholdPercent, defaults.resumeThresholdPercent),
                    or(pageLimitBytes, defaults.pageLimitBytes),
                    or(blockTimeoutNanos, defaults.blockTimeoutNanos),
                    or(closesChannel, defaults.closesChannel),
                    or(maxDeliveryAttempts, defaults.maxDeliveryAttempts),
                    or(deadLetterAddress, defaults.deadLetterAddress),
                    or(expiryAddress, defaults.expiryAddress),
                    or(consumer, defaults.consumer));
        }

        private static <T> T or(T value, T defaults) {
            return value != null ? value : defaults;
        }
    }

    /** Clears an inherited dead-letter or expiry address. */
    public static final String NO_ADDRESS = "";

    private static final int NO_RULE = -1;

    private final List<Rule> rules;
    private final SlowConsumerTopicRules topics;
    /** Most specific first. */
    private final Rule[] bySpecificity;
    private final Node root = new Node(false);

    /** A trie node; read-only after construction. */
    private static final class Node {

        private final Map<String, Node> words = new HashMap<>();
        private Node anyWord;
        private Node anyWords;
        /** Whether this is a {@code #} node, which can consume further words. */
        private final boolean repeats;
        /** Index into {@code bySpecificity} of the rule that ends here. */
        private int rule = NO_RULE;

        Node(boolean repeats) {
            this.repeats = repeats;
        }

        Node next(String word) {
            return switch (word) {
                case AddressPattern.ANY_WORD -> anyWord = anyWord == null ? new Node(false) : anyWord;
                case AddressPattern.ANY_WORDS -> anyWords = anyWords == null ? new Node(true) : anyWords;
                default -> words.computeIfAbsent(word, key -> new Node(false));
            };
        }
    }

    public AddressSettings(List<Rule> rules) {
        this(rules, SlowConsumerTopicRules.NONE);
    }

    /**
     * @param topics the fallback for queues whose name matches no slow-consumer settings
     * @throws IllegalArgumentException if a pattern is invalid or duplicated
     */
    public AddressSettings(List<Rule> rules, SlowConsumerTopicRules topics) {
        this.rules = List.copyOf(rules);
        this.topics = topics;
        record Entry(AddressPattern pattern, Rule rule) {}
        List<Entry> sorted = new ArrayList<>();
        for (Rule rule : this.rules) {
            sorted.add(new Entry(AddressPattern.of(rule.match()), rule));
        }
        sorted.sort(Comparator.comparing(Entry::pattern)); // stable: ties keep their configured order
        bySpecificity = sorted.stream().map(Entry::rule).toArray(Rule[]::new);
        for (int i = 0; i < bySpecificity.length; i++) {
            Node node = root;
            for (String word : sorted.get(i).pattern().words()) {
                node = node.next(word);
            }
            if (node.rule != NO_RULE) {
                throw new IllegalArgumentException("duplicate address settings for '" + bySpecificity[i].match() + "'");
            }
            node.rule = i;
        }
    }

    public List<Rule> rules() {
        return rules;
    }

    /** Returns the merged limits. The address may contain empty words. */
    public AddressLimits limitsOf(String address) {
        return bySpecificity.length == 0 ? AddressLimits.UNLIMITED : merge(matching(address));
    }

    public DeadLetterSettings deadLetterSettingsOf(String address) {
        if (bySpecificity.length == 0) {
            return DeadLetterSettings.NONE;
        }
        Integer maxDeliveryAttempts = null;
        String deadLetterAddress = null;
        String expiryAddress = null;
        BitSet matching = matching(address);
        for (int i = matching.nextSetBit(0); i >= 0; i = matching.nextSetBit(i + 1)) {
            Rule rule = bySpecificity[i];
            maxDeliveryAttempts = first(maxDeliveryAttempts, rule.maxDeliveryAttempts());
            deadLetterAddress = first(deadLetterAddress, rule.deadLetterAddress());
            expiryAddress = first(expiryAddress, rule.expiryAddress());
        }
        return new DeadLetterSettings(
                or(maxDeliveryAttempts, DeadLetterSettings.UNLIMITED),
                NO_ADDRESS.equals(deadLetterAddress) ? null : deadLetterAddress,
                NO_ADDRESS.equals(expiryAddress) ? null : expiryAddress);
    }

    public boolean isDeadLetterOrExpiryAddress(String address) {
        return rules.stream().anyMatch(
                rule -> address.equals(rule.deadLetterAddress()) || address.equals(rule.expiryAddress()));
    }

    public boolean hasSlowConsumerSettings() {
        return !topics.isEmpty() || rules.stream().anyMatch(rule -> rule.consumer() != null);
    }

    /** Returns the settings matching the queue's name or, failing that, its topic binding keys; null if none. */
    public SlowConsumerSettings slowConsumerSettingsOf(String queue, Collection<String> bindingKeys) {
        SlowConsumerSettings byName = slowConsumerSettingsByName(queue);
        return byName != null ? byName : topics.of(bindingKeys);
    }

    /** Returns the most specific slow-consumer settings matching the queue's name, or null. */
    public SlowConsumerSettings slowConsumerSettingsByName(String queue) {
        BitSet matching = matching(queue);
        for (int i = matching.nextSetBit(0); i >= 0; i = matching.nextSetBit(i + 1)) {
            if (bySpecificity[i].consumer() != null) {
                return bySpecificity[i].consumer();
            }
        }
        return null;
    }

    public SlowConsumerTopicRules topics() {
        return topics;
    }

    /** Returns the indexes into {@code bySpecificity} of the matching rules. */
    private BitSet matching(String address) {
        Set<Node> reached = new LinkedHashSet<>();
        reach(root, reached);
        for (String word : AddressPattern.wordsOf(address)) {
            Set<Node> next = new LinkedHashSet<>();
            for (Node node : reached) {
                reach(node.words.get(word), next);
                reach(node.anyWord, next);
                if (node.repeats) {
                    reach(node, next);
                }
            }
            reached = next;
        }
        BitSet matching = new BitSet(bySpecificity.length);
        for (Node node : reached) {
            if (node.rule != NO_RULE) {
                matching.set(node.rule);
            }
        }
        return matching;
    }

    /** Adds a node and its {@code #} child, which can match zero words. */
    private static void reach(Node node, Set<Node> reached) {
        for (Node each = node; each != null; each = each.anyWords) {
            reached.add(each);
        }
    }

    private AddressLimits merge(BitSet matching) {
        Long maxBytes = null;
        Long maxMessages = null;
        AddressFullPolicy policy = null;
        Integer resumeThresholdPercent = null;
        Long pageLimitBytes = null;
        Long blockTimeoutNanos = null;
        Boolean closesChannel = null;
        for (int i = matching.nextSetBit(0); i >= 0; i = matching.nextSetBit(i + 1)) {
            Rule rule = bySpecificity[i];
            maxBytes = first(maxBytes, rule.maxBytes());
            maxMessages = first(maxMessages, rule.maxMessages());
            policy = first(policy, rule.policy());
            resumeThresholdPercent = first(resumeThresholdPercent, rule.resumeThresholdPercent());
            pageLimitBytes = first(pageLimitBytes, rule.pageLimitBytes());
            blockTimeoutNanos = first(blockTimeoutNanos, rule.blockTimeoutNanos());
            closesChannel = first(closesChannel, rule.closesChannel());
        }
        AddressLimits unlimited = AddressLimits.UNLIMITED;
        return new AddressLimits(
                or(maxBytes, unlimited.maxBytes()),
                or(maxMessages, unlimited.maxMessages()),
                or(policy, unlimited.policy()),
                or(resumeThresholdPercent, unlimited.resumeThresholdPercent()),
                or(pageLimitBytes, unlimited.pageLimitBytes()),
                or(blockTimeoutNanos, unlimited.blockTimeoutNanos()),
                or(closesChannel, unlimited.closesChannel()));
    }

    private static <T> T first(T preferred, T fallback) {
        return preferred != null ? preferred : fallback;
    }

    private static <T> T or(T value, T otherwise) {
        return value != null ? value : otherwise;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof AddressSettings settings && rules.equals(settings.rules)
                && topics.equals(settings.topics);
    }

    @Override
    public int hashCode() {
        return 31 * rules.hashCode() + topics.hashCode();
    }

    @Override
    public String toString() {
        return "AddressSettings" + rules + topics;
    }
}
