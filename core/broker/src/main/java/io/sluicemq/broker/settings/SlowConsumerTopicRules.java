package io.sluicemq.broker.settings;

import io.sluicemq.base.WildcardPattern;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Selects slow-consumer settings by a queue's topic bindings: the first rule that covers any binding key applies. A
 * rule covers a key if it matches every topic that the key matches. Patterns use topic exchange syntax, including empty
 * words (0-9-1 §3.1.3.3). Immutable.
 */
public record SlowConsumerTopicRules(List<TopicRule> rules) {

    public static final SlowConsumerTopicRules NONE = new SlowConsumerTopicRules(List.of());

    public static final int NO_RULE = -1;

    /** The settings for queues with a binding covered by {@code key}. */
    public record TopicRule(String key, SlowConsumerSettings consumer, WildcardPattern pattern) {

        public TopicRule(String key, SlowConsumerSettings consumer) {
            this(key, consumer, WildcardPattern.ofBindingKey(key));
        }
    }

    public SlowConsumerTopicRules {
        rules = List.copyOf(rules);
    }

    public boolean isEmpty() {
        return rules.isEmpty();
    }

    /** Returns the settings for a queue with these topic binding keys, or null. */
    public @Nullable SlowConsumerSettings of(Collection<String> bindingKeys) {
        int first = bindingKeys.stream()
                .mapToInt(this::firstCovering)
                .filter(rule -> rule != NO_RULE)
                .min()
                .orElse(NO_RULE);
        return first == NO_RULE ? null : rules.get(first).consumer();
    }

    /** Returns the index of the first rule that covers the key, or {@link #NO_RULE}. */
    public int firstCovering(String bindingKey) {
        WildcardPattern key = WildcardPattern.ofBindingKey(bindingKey);
        for (int i = 0; i < rules.size(); i++) {
            if (rules.get(i).pattern.covers(key)) {
                return i;
            }
        }
        return NO_RULE;
    }
}
