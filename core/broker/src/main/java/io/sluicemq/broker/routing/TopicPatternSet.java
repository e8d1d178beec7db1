package io.sluicemq.broker.routing;

import io.sluicemq.base.WildcardPattern;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Topic patterns that are matched together, like the bindings of a topic exchange. Not thread-safe. */
public final class TopicPatternSet {

    private final Set<String> patterns = new LinkedHashSet<>();
    private final TargetQueueSet<String> matches = new TargetQueueSet<>();
    private TopicBindingIndex<String> wildcards = new TopicBindingIndex<>(TopicTrieNode.empty());

    public void add(String topics) {
        String pattern = nonEmpty(topics);
        if (patterns.add(pattern) && WildcardPattern.hasWildcardCharacter(pattern)) {
            wildcards = wildcards.with(Binding.toQueue("", "", WildcardPattern.normalize(pattern)), pattern);
        }
    }

    /** Returns one of the patterns that match the topic, or null. */
    public @Nullable String match(String topic) {
        String name = nonEmpty(topic);
        matches.clear();
        if (patterns.contains(name)) {
            return name;
        }
        return wildcards.match(name, MessageHeaderSupplier.NONE, matches) ? matches.get(0) : null;
    }

    /** Returns the {@link TargetQueueSet#work} of the latest {@link #match}. */
    public long work() {
        return matches.work();
    }

    /** Returns a view of the patterns, none of which is empty. */
    public Set<String> patterns() {
        return Collections.unmodifiableSet(patterns);
    }

    /** The lists that links exchange cannot contain an empty text. */
    private static String nonEmpty(String name) {
        return name.isEmpty() ? "*" : name;
    }
}
