package io.sluicemq.broker.settings;

import static io.sluicemq.api.topology.AddressOperations.TOPIC_EXCHANGE;

import io.sluicemq.api.topology.DeadLetterSettings;
import io.sluicemq.api.topology.RedeliveryBackoff;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Limits, dead-letter and slow-consumer settings by address pattern. For each setting, the most specific matching
 * {@link AddressPattern} that defines it wins; ties go to the earlier rule. Patterns are stored in a trie. Immutable.
 *
 * <p>A pattern {@code jms.queue.X} or {@code jms.topic.X} also acts as the pattern {@code X}, for queues only or for
 * topics and exchanges only. It wins a tie with a pattern that has no prefix.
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
            RedeliveryBackoff redelivery,
            SlowConsumerSettings consumer,
            Long consumerTimeoutMillis) {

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
                    closesChannel, maxDeliveryAttempts, deadLetterAddress, expiryAddress, RedeliveryBackoff.UNSET,
                    null, null);
        }

        public Rule(String match, SlowConsumerSettings consumer) {
            this(match, null, null, null, null, null, null, null, null, null, null, RedeliveryBackoff.UNSET, consumer,
                    null);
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
                    redelivery.withDefaults(defaults.redelivery),
                    or(consumer, defaults.consumer),
                    or(consumerTimeoutMillis, defaults.consumerTimeoutMillis));
        }

        private static <T> T or(T value, T defaults) {
            return value != null ? value : defaults;
        }
    }

    /** Clears an inherited dead-letter or expiry address. */
    public static final String NO_ADDRESS = "";

    /** Queues are anycast addresses; topics and exchanges are multicast addresses. */
    private enum RoutingType {
        ANYCAST("jms.queue."),
        MULTICAST("jms.topic.");

        private final String prefix;

        RoutingType(String prefix) {
            this.prefix = prefix;
        }
    }

    /** @param type the only routing type that the pattern matches, or null for both */
    private record Entry(AddressPattern pattern, RoutingType type, Rule rule) {

        boolean setsSize() {
            return rule.maxBytes() != null || rule.maxMessages() != null || rule.pageLimitBytes() != null;
        }

        /** Whether it limits particular addresses, as opposed to providing defaults for queues and topics alike. */
        boolean setsSpecificLimits() {
            return (setsSize() || rule.policy() != null) && (type != null || !startsWithWildcard());
        }

        boolean startsWithWildcard() {
            String word = pattern.words()[0];
            return word.equals(AddressPattern.ANY_WORD) || word.equals(AddressPattern.ANY_WORDS);
        }
    }

    private final List<Rule> rules;
    private final SlowConsumerTopicRules topics;
    private final Map<String, VirtualHostPolicies> policies;
    /** Most specific first. */
    private final List<Entry> bySpecificity = new ArrayList<>();

    private final boolean limitsTopicExchange;
    private final Set<String> deadLetterQueues;
    private final Node root = new Node(false);

    /** A trie node; read-only after construction. */
    private static final class Node {

        private final Map<String, Node> words = new HashMap<>();
        private Node anyWord;
        private Node anyWords;
        /** Whether this is a {@code #} node, which can consume further words. */
        private final boolean repeats;
        /** Indexes into {@code bySpecificity} of the patterns that end here. */
        private final BitSet entries = new BitSet();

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

    public AddressSettings(List<Rule> rules, SlowConsumerTopicRules topics) {
        this(rules, topics, Map.of());
    }

    /**
     * @param topics the fallback for queues whose name matches no slow-consumer settings
     * @param policies by virtual host
     * @throws IllegalArgumentException if a pattern is invalid or duplicated
     */
    public AddressSettings(List<Rule> rules, SlowConsumerTopicRules topics, Map<String, VirtualHostPolicies> policies) {
        this.policies = Map.copyOf(policies);
        this.rules = List.copyOf(rules);
        this.topics = topics;
        this.deadLetterQueues = rules.stream()
                .flatMap(rule -> Stream.of(rule.deadLetterAddress(), rule.expiryAddress()))
                .filter(name -> name != null && !name.equals(NO_ADDRESS))
                .collect(Collectors.toUnmodifiableSet());
        Set<String> seen = new HashSet<>();
        for (Rule rule : this.rules) {
            bySpecificity.add(new Entry(AddressPattern.of(rule.match()), null, rule));
            if (!seen.add(rule.match())) {
                throw new IllegalArgumentException("duplicate address settings for '" + rule.match() + "'");
            }
            for (RoutingType type : RoutingType.values()) {
                if (rule.match().startsWith(type.prefix)) {
                    String name = rule.match().substring(type.prefix.length());
                    bySpecificity.add(new Entry(AddressPattern.of(name), type, rule));
                }
            }
        }
        // The sort is stable: ties keep their configured order.
        bySpecificity.sort(Comparator.comparing(Entry::pattern).thenComparing(entry -> entry.type() == null));
        for (int i = 0; i < bySpecificity.size(); i++) {
            Node node = root;
            for (String word : bySpecificity.get(i).pattern().words()) {
                node = node.next(word);
            }
            node.entries.set(i);
        }
        Entry exchange = sizeEntry(matching(TOPIC_EXCHANGE, RoutingType.MULTICAST));
        limitsTopicExchange = exchange != null && !exchange.startsWithWildcard()
                && merge(matching(TOPIC_EXCHANGE, RoutingType.MULTICAST)).limitsExchanges();
    }

    public List<Rule> rules() {
        return rules;
    }

    public VirtualHostPolicies policiesOf(String virtualHost) {
        return policies.getOrDefault(virtualHost, VirtualHostPolicies.NONE);
    }

    /** Returns the merged limits of a queue that is not a subscription. Names may contain empty words. */
    public AddressLimits limitsOf(String queue) {
        return merge(matching(queue, RoutingType.ANYCAST));
    }

    /** Returns the merged limits of a queue; a subscription inherits those of its topic. */
    public AddressLimits limitsOf(QueueSpec queue) {
        return DeferralQueue.isName(queue.name()) ? DeferralQueue.LIMITS : merge(matching(queue));
    }

    /** Returns the limits of an exchange's account. A wildcard does not make all topics share one limit. */
    public AddressLimits exchangeLimitsOf(String exchange) {
        AddressLimits limits = merge(matching(exchange, RoutingType.MULTICAST));
        boolean limited = exchange.equals(TOPIC_EXCHANGE) ? limitsTopicExchange : limits.limitsExchanges();
        return limited ? limits : AddressLimits.UNLIMITED;
    }

    /** Returns the limits of a topic's account. A limit on {@code amq.topic} overrides a leading wildcard. */
    public AddressLimits topicLimitsOf(String topic) {
        List<Entry> matching = matching(topic, RoutingType.MULTICAST);
        AddressLimits limits = merge(matching);
        return !limits.limitsTopics() || limitsTopicExchange && sizeEntry(matching).startsWithWildcard()
                ? AddressLimits.UNLIMITED
                : limits;
    }

    /** Returns false if {@link #inheritedLimitsOf} is always unlimited. */
    public boolean hasInheritableLimits() {
        return bySpecificity.stream().anyMatch(Entry::setsSpecificLimits);
    }

    /**
     * Returns the ring or page limits that a binding passes on to its queue. They are unlimited if the source has
     * another policy, or if the queue has limits of its own.
     */
    public AddressLimits inheritedLimitsOf(String queue, String exchange, String bindingKey) {
        List<Entry> source =
                exchange.equals(TOPIC_EXCHANGE) ? matching(bindingKey, RoutingType.MULTICAST, true) : List.of();
        if (source.stream().noneMatch(Entry::setsSpecificLimits)) {
            source = matching(exchange, RoutingType.MULTICAST);
        }
        AddressLimits limits = merge(source);
        boolean inherited = (limits.policy() == AddressFullPolicy.RING || limits.policy() == AddressFullPolicy.PAGE)
                && source.stream().anyMatch(Entry::setsSpecificLimits)
                && matching(queue, RoutingType.ANYCAST).stream().noneMatch(Entry::setsSpecificLimits);
        return inherited ? limits : AddressLimits.UNLIMITED;
    }

    /** Returns the most specific pattern that sets a size for the topic, which must be limited. */
    public String limitingPatternOf(String topic) {
        return sizeEntry(matching(topic, RoutingType.MULTICAST)).pattern().toString();
    }

    /** Returns false if no topic or exchange can need an account. */
    public boolean mayLimitMulticastAddresses() {
        return rules.stream().anyMatch(rule -> rule.pageLimitBytes() != null
                || rule.policy() != null && rule.policy() != AddressFullPolicy.PAGE
                        && rule.policy() != AddressFullPolicy.RING);
    }

    private static Entry sizeEntry(List<Entry> matching) {
        return matching.stream().filter(Entry::setsSize).findFirst().orElse(null);
    }

    public DeadLetterSettings deadLetterSettingsOf(String queue) {
        return mergeDeadLetterSettings(matching(queue, RoutingType.ANYCAST));
    }

    /** Returns a queue's settings. To prevent cycles and loss, dead-letter and expiry queues have only a back-off. */
    public DeadLetterSettings deadLetterSettingsOf(QueueSpec queue) {
        DeadLetterSettings merged = mergeDeadLetterSettings(matching(queue));
        return isDeadLetterOrExpiryAddress(queue.name())
                ? new DeadLetterSettings(DeadLetterSettings.UNLIMITED, null, null, merged.redelivery())
                : merged;
    }

    private static DeadLetterSettings mergeDeadLetterSettings(List<Entry> matching) {
        Integer maxDeliveryAttempts = null;
        String deadLetterAddress = null;
        String expiryAddress = null;
        RedeliveryBackoff redelivery = RedeliveryBackoff.UNSET;
        for (Entry entry : matching) {
            Rule rule = entry.rule();
            maxDeliveryAttempts = first(maxDeliveryAttempts, rule.maxDeliveryAttempts());
            deadLetterAddress = first(deadLetterAddress, rule.deadLetterAddress());
            expiryAddress = first(expiryAddress, rule.expiryAddress());
            redelivery = redelivery.withDefaults(rule.redelivery());
        }
        return new DeadLetterSettings(
                or(maxDeliveryAttempts, DeadLetterSettings.UNLIMITED),
                NO_ADDRESS.equals(deadLetterAddress) ? null : deadLetterAddress,
                NO_ADDRESS.equals(expiryAddress) ? null : expiryAddress,
                redelivery);
    }

    public boolean isDeadLetterOrExpiryAddress(String address) {
        return deadLetterQueues.contains(address);
    }

    /** The names of all configured dead-letter and expiry queues. */
    public Set<String> deadLetterQueues() {
        return deadLetterQueues;
    }

    /** Returns the time allowed for acknowledging a queue's deliveries; 0 for no limit. */
    public long consumerTimeoutMillisOf(QueueSpec queue) {
        return matching(queue).stream()
                .map(entry -> entry.rule().consumerTimeoutMillis())
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(0L);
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
        return firstSlowConsumerSettings(matching(queue, RoutingType.ANYCAST));
    }

    /** Like {@link #slowConsumerSettingsByName(String)}; a subscription also matches by its topic's name. */
    public SlowConsumerSettings slowConsumerSettingsByName(QueueSpec queue) {
        return firstSlowConsumerSettings(matching(queue));
    }

    private static SlowConsumerSettings firstSlowConsumerSettings(List<Entry> matching) {
        for (Entry entry : matching) {
            if (entry.rule().consumer() != null) {
                return entry.rule().consumer();
            }
        }
        return null;
    }

    public SlowConsumerTopicRules topics() {
        return topics;
    }

    /** A subscription's topic ranks after the patterns that name the queue, and before leading wildcards. */
    private List<Entry> matching(QueueSpec queue) {
        List<Entry> own = matching(queue.name(), RoutingType.ANYCAST);
        if (!(queue.arguments().get(QueueSpec.SUBSCRIPTION_TOPIC) instanceof CharSequence topic)) {
            return own;
        }
        List<Entry> all = new ArrayList<>();
        own.stream().filter(entry -> !entry.startsWithWildcard()).forEach(all::add);
        all.addAll(matching(topic.toString(), RoutingType.MULTICAST));
        own.stream().filter(entry -> entry.startsWithWildcard() && entry.type() == null).forEach(all::add);
        return all;
    }

    /** Returns the matching entries, most specific first. */
    private List<Entry> matching(String address, RoutingType type) {
        return matching(address, type, false);
    }

    /** @param bindingKey whether the address is a binding key, all of whose topics an entry must match */
    private List<Entry> matching(String address, RoutingType type, boolean bindingKey) {
        if (bySpecificity.isEmpty() || (type == RoutingType.ANYCAST && DeferralQueue.isName(address))) {
            return List.of();
        }
        Set<Node> reached = new LinkedHashSet<>();
        reach(root, reached);
        for (String word : AddressPattern.wordsOf(address)) {
            Set<Node> next = new LinkedHashSet<>();
            for (Node node : reached) {
                reach(node.words.get(word), next);
                if (!bindingKey || !word.equals(AddressPattern.ANY_WORDS)) {
                    reach(node.anyWord, next);
                }
                if (node.repeats) {
                    reach(node, next);
                }
            }
            reached = next;
        }
        BitSet indexes = new BitSet();
        for (Node node : reached) {
            indexes.or(node.entries);
        }
        List<Entry> matching = new ArrayList<>();
        for (int i = indexes.nextSetBit(0); i >= 0; i = indexes.nextSetBit(i + 1)) {
            Entry entry = bySpecificity.get(i);
            if (entry.type() == null || entry.type() == type) {
                matching.add(entry);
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

    private static AddressLimits merge(List<Entry> matching) {
        if (matching.isEmpty()) {
            return AddressLimits.UNLIMITED;
        }
        Long maxBytes = null;
        Long maxMessages = null;
        AddressFullPolicy policy = null;
        Integer resumeThresholdPercent = null;
        Long pageLimitBytes = null;
        Long blockTimeoutNanos = null;
        Boolean closesChannel = null;
        for (Entry entry : matching) {
            Rule rule = entry.rule();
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
                && topics.equals(settings.topics) && policies.equals(settings.policies);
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
