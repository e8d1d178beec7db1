package io.sluicemq.importer;

import io.sluicemq.base.option.SpellingSuggester;
import io.sluicemq.importer.ImportNote.Kind;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Translates the slow-consumer rules of the Qpid Java broker, as designed and as released in virtualhosts.xml. */
final class QpidTranslator {

    private static final List<String> RULES = List.of("consumer", "slow-consumer-detection");
    private static final String DELETE_PERSISTENT = "delete-persistent";

    private static final List<SettingMapping> THRESHOLDS = List.of(
            SettingMapping.of("depth", "depth", SettingMapping::size),
            SettingMapping.of("maximumDepth", "depth", SettingMapping::size),
            SettingMapping.of("messageCount", "message-count", SettingMapping::count),
            SettingMapping.of("maximumMessageCount", "message-count", SettingMapping::count),
            SettingMapping.of("messageAge", "message-age", QpidTranslator::age),
            SettingMapping.of("maximumMessageAge", "message-age", QpidTranslator::age));

    private final ImportedConfig config;
    private final List<SourceNode> files;
    private final List<OutputNode> topics = new ArrayList<>();

    QpidTranslator(ImportedConfig config, List<SourceNode> files) {
        this.config = config;
        this.files = files;
    }

    static boolean recognizes(SourceNode file) {
        return file.has("virtualhosts") || file.tree().anyMatch(node -> (RULES.contains(node.name())
                && !node.peek().isEmpty()) || (node.name().equals("topic") && node.has("key")));
    }

    void translate() {
        files.stream().flatMap(SourceNode::tree).filter(node -> RULES.contains(node.name())).toList()
                .forEach(rule -> rule.translate(this::rule));
        // Looking for the rule makes the report suggest it for a misspelt one.
        files.stream().flatMap(file -> file.search("topic").stream()).forEach(topic -> topic.find(RULES.getFirst()));
        // The first matching topic wins in SluiceMQ.
        topics.sort(Comparator.comparing(QpidTranslator::key, ImportedConfig::bySpecificity));
        topics.forEach(topic -> config.root.at("topics").append(key(topic), topic));
    }

    private static String key(OutputNode topic) {
        return topic.at("key").content().toString();
    }

    private static @Nullable Object age(SourceNode millis) {
        return millis.number() > 0 ? SettingMapping.millis(millis) : null;
    }

    private void rule(SourceNode rule) {
        SourceNode owner = rule.parent();
        OutputNode settings = new OutputNode(rule);
        SettingMapping.apply(THRESHOLDS, rule, settings);
        settings.put("policy", policy(rule.find("policy")
                .orElseThrow(() -> rule.unsupported("only a rule with a policy is imported"))));
        String pattern = List.of("topic", "queue").contains(owner.name())
                ? ImportedConfig.pattern(owner, owner.get("key", "name").text())
                : "#";
        if (owner.name().equals("queue") || owner.name().equals("queues")) {
            config.addressSettings(pattern).option("slow-consumer", settings.content(), rule);
            return;
        } else if (!List.of("", "topic", "topics").contains(owner.name())) {
            throw rule.unsupported("expected the rule inside a topic or queue element");
        } else if (owner.name().isEmpty()) {
            rule.approximated("the rule is not inside a topic or queue element, so it applies to all topics");
        }
        owner.refuse("subscriptionName", "a rule cannot be limited to one subscription");
        OutputNode topic = new OutputNode(rule).put("key", pattern);
        ((Map<?, ?>) settings.content()).forEach((key, value) -> topic.at("slow-consumer").put(key.toString(), value));
        topics.add(topic);
    }

    private static Object policy(SourceNode policy) {
        boolean cycle = policy.get("name").oneOf("Delete", "Cycle", "TopicDelete").equals("Cycle");
        OutputNode result = new OutputNode(policy).put("name", cycle ? "cycle" : "delete");
        if (!cycle) {
            policy.each("topicDelete/" + DELETE_PERSISTENT,
                    option -> result.put(DELETE_PERSISTENT, option.text().isEmpty() || option.flag()));
            policy.each("options/option", option -> {
                String name = option.get("name").text();
                if (name.equals(DELETE_PERSISTENT)) {
                    result.put(DELETE_PERSISTENT, option.get("value").flag());
                } else {
                    boolean similar = name.contains("persistent")
                            || SpellingSuggester.suggest(name, List.of(DELETE_PERSISTENT)).isPresent();
                    option.skip(Kind.UNSUPPORTED,
                            "not a known option" + (similar ? "; did you mean '" + DELETE_PERSISTENT + "'?" : ""));
                }
            });
        }
        return result.content();
    }
}
