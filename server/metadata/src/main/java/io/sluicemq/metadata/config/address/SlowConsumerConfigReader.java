package io.sluicemq.metadata.config.address;

import static io.sluicemq.metadata.config.address.AddressSettingsReader.reject;

import io.sluicemq.base.WildcardPattern;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.broker.settings.SlowConsumerTopicRules.TopicRule;
import io.sluicemq.broker.settings.SubscriberRule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Builds slow-consumer rules from the configuration. Rejects rules without a threshold, policies that cannot act, keys
 * without effect, and topics shadowed by an earlier entry.
 */
final class SlowConsumerConfigReader {

    private SlowConsumerConfigReader() {}

    /** Reads the rule in {@code parent}, whose key path is {@code path}. Returns null if absent or invalid. */
    static @Nullable SlowConsumerSettings read(ConfigValues parent, String path, List<ConfigProblem> problems) {
        if (!parent.has(AddressConfigKeys.SLOW_CONSUMER)) {
            return null;
        }
        ConfigValues settings = parent.section(AddressConfigKeys.SLOW_CONSUMER);
        ConfigValues policy = settings.section(AddressConfigKeys.CONSUMER_POLICY_SECTION);
        String here = path + "." + AddressConfigKeys.SLOW_CONSUMER.key();
        if (!settings.has(AddressConfigKeys.CONSUMER_POLICY_SECTION)) {
            problems.add(ConfigProblem.of(
                    settings.location(), here,
                    here + " has no 'policy': expected policy: {name: " + policyNames() + "}"));
            return null;
        }
        Optional<SlowConsumerPolicy> name = policy.find(AddressConfigKeys.CONSUMER_POLICY);
        if (name.isEmpty()) {
            return null; // already reported by the YAML reader
        }
        SlowConsumerSettings rule = new SlowConsumerSettings(
                settings.find(AddressConfigKeys.CONSUMER_DEPTH).orElse(SlowConsumerSettings.NONE),
                settings.find(AddressConfigKeys.CONSUMER_MESSAGE_COUNT).orElse(SlowConsumerSettings.NONE),
                settings.find(AddressConfigKeys.CONSUMER_MESSAGE_AGE).map(Duration::toMillis)
                        .orElse(SlowConsumerSettings.NONE),
                settings.find(AddressConfigKeys.CONSUMER_RATE).orElse(SlowConsumerSettings.NONE),
                settings.get(AddressConfigKeys.CHECK_PERIOD).toNanos(),
                name.get(),
                policy.get(AddressConfigKeys.DELETE_PERSISTENT),
                policy.get(AddressConfigKeys.DISCONNECT_SCOPE));
        int before = problems.size();
        check(rule, settings, policy, here, problems);
        return problems.size() == before ? rule : null;
    }

    private static void check(
            SlowConsumerSettings rule, ConfigValues settings, ConfigValues policy, String path,
            List<ConfigProblem> problems) {
        boolean limitsSize =
                rule.maxBytes() != SlowConsumerSettings.NONE || rule.maxMessages() != SlowConsumerSettings.NONE;
        boolean limitsTime =
                rule.maxAgeMillis() != SlowConsumerSettings.NONE || rule.minPerSecond() != SlowConsumerSettings.NONE;
        boolean invalid = problems.stream().anyMatch(problem -> problem.key().startsWith(path + "."));
        String policyPath = path + "." + AddressConfigKeys.CONSUMER_POLICY_SECTION.key();
        if (!invalid && !limitsSize && !limitsTime) {
            problems.add(ConfigProblem.of(settings.location(), path, path
                    + " has no threshold: expected at least one of depth, message-count, message-age and rate"));
        } else if (!invalid && rule.cycles() && !limitsSize) {
            reject(policy, AddressConfigKeys.CONSUMER_POLICY, policyPath,
                    "is 'cycle', which needs a size threshold: expected depth or message-count", problems);
        }
        if (rule.policy() != SlowConsumerPolicy.DELETE) {
            for (Option<?> option : List.<Option<?>>of(AddressConfigKeys.DELETE_PERSISTENT,
                    AddressConfigKeys.DISCONNECT_SCOPE)) {
                if (policy.has(option)) {
                    reject(policy, option, policyPath,
                            "has no effect with '" + format(rule.policy()) + "': it requires policy name 'delete'",
                            problems);
                }
            }
        }
    }

    /** Describes the conflict between a slow-consumer policy and an address-full policy, if any. */
    static Optional<String> conflict(@Nullable SlowConsumerSettings rule, AddressLimits limits) {
        if (rule == null) {
            return Optional.empty();
        }
        boolean memoryOnly = limits.policy() == AddressFullPolicy.PAGE && limits.pageLimitBytes() == AddressLimits.NONE;
        boolean limited = !memoryOnly
                && (limits.policy() == AddressFullPolicy.PAGE || limits.maxBytes() != AddressLimits.NONE
                        || limits.maxMessages() != AddressLimits.NONE);
        AddressFullPolicy full = limits.policy();
        boolean conflicts = limited && switch (rule.policy()) {
            case CYCLE -> full != AddressFullPolicy.RING;
            case FLOW -> full != AddressFullPolicy.BLOCK && full != AddressFullPolicy.PAGE;
            case DELETE, NOTIFY -> false;
        };
        if (!conflicts) {
            return Optional.empty();
        }
        String fullName = AddressConfigKeys.ADDRESS_FULL_POLICY.type().format(full);
        return Optional.of(rule.cycles()
                ? "'cycle' drops the oldest messages, but address-full-policy " + fullName
                        + " does not: expected address-full-policy ring, page without page-limit-bytes, or no limit"
                : "'flow' blocks producers, but address-full-policy " + fullName
                        + " does not: expected address-full-policy block or page, or no limit");
    }

    static void rejectPolicy(ConfigValues parent, String path, String reason, List<ConfigProblem> problems) {
        ConfigValues policy =
                parent.section(AddressConfigKeys.SLOW_CONSUMER).section(AddressConfigKeys.CONSUMER_POLICY_SECTION);
        reject(policy, AddressConfigKeys.CONSUMER_POLICY,
                path + "." + AddressConfigKeys.SLOW_CONSUMER.key() + "."
                        + AddressConfigKeys.CONSUMER_POLICY_SECTION.key(),
                "is invalid: " + reason, problems);
    }

    static SlowConsumerTopicRules topics(List<ConfigValues> list, List<ConfigProblem> problems) {
        Map<String, TopicRule> rules = new LinkedHashMap<>();
        for (int i = 0; i < list.size(); i++) {
            ConfigValues settings = list.get(i);
            Optional<String> key = settings.find(AddressConfigKeys.TOPIC_KEY);
            if (key.isEmpty()) {
                continue; // already reported by the YAML reader
            }
            String path = AddressSettingsReader.path(AddressConfigKeys.TOPICS, i);
            Optional<String> error = validateKey(key.get(), rules.keySet());
            error.ifPresent(text -> reject(settings, AddressConfigKeys.TOPIC_KEY, path, "'" + key.get() + "' " + text,
                    problems));
            SlowConsumerSettings rule = readRequired(settings, path, problems);
            if (rule != null && error.isEmpty()) {
                rules.put(key.get(), new TopicRule(key.get(), rule));
            }
        }
        return new SlowConsumerTopicRules(List.copyOf(rules.values()));
    }

    /** A subscription can have any name, so each rule must be compatible with the catch-all limits. */
    static List<SubscriberRule> subscribers(
            List<ConfigValues> list, AddressSettings addresses, List<ConfigProblem> problems) {
        List<SubscriberRule> rules = new ArrayList<>();
        for (int i = 0; i < list.size(); i++) {
            ConfigValues item = list.get(i);
            String path = AddressSettingsReader.path(AddressConfigKeys.SUBSCRIBERS, i);
            if (readRequired(item, path, problems) instanceof SlowConsumerSettings rule) {
                checkCatchAllLimits(rule, item, path, addresses, problems);
                item.find(AddressConfigKeys.SUBSCRIBER_MATCH)
                        .ifPresent(match -> rules.add(new SubscriberRule(match, rule)));
            }
        }
        return rules;
    }

    private static @Nullable SlowConsumerSettings readRequired(ConfigValues item, String path,
            List<ConfigProblem> problems) {
        if (!item.has(AddressConfigKeys.SLOW_CONSUMER)) {
            problems.add(ConfigProblem.of(item.location(), path,
                    path + " has no 'slow-consumer': expected thresholds and a policy"));
        }
        return read(item, path, problems);
    }

    private static void checkCatchAllLimits(@Nullable SlowConsumerSettings rule, ConfigValues item, String path,
            AddressSettings settings, List<ConfigProblem> problems) {
        AddressSettingsReader.sampleNames("#").stream()
                .flatMap(name -> conflict(rule, settings.limitsOf(name)).stream()).findFirst()
                .ifPresent(reason -> rejectPolicy(item, path, reason, problems));
    }

    private static Optional<String> validateKey(String key, Collection<String> before) {
        WildcardPattern pattern = WildcardPattern.ofBindingKey(key);
        return WildcardPattern.validateWildcards(key).or(() -> before.stream()
                .filter(each -> !each.equals(key) && WildcardPattern.ofBindingKey(each).covers(pattern))
                .findFirst()
                .map(each -> "is shadowed by the earlier entry '" + each + "': move it before that entry"));
    }

    /** A queue bound to a topic can have any name, so the rule must be compatible with the catch-all limits. */
    static void checkTopics(List<ConfigValues> list, AddressSettings settings, List<ConfigProblem> problems) {
        for (int i = 0; i < list.size(); i++) {
            Optional<String> key = list.get(i).find(AddressConfigKeys.TOPIC_KEY);
            SlowConsumerSettings rule = settings.topics().rules().stream()
                    .filter(each -> key.isPresent() && each.key().equals(key.get()))
                    .map(TopicRule::consumer)
                    .findFirst()
                    .orElse(null);
            String path = AddressSettingsReader.path(AddressConfigKeys.TOPICS, i);
            checkCatchAllLimits(rule, list.get(i), path, settings, problems);
        }
    }

    private static String format(SlowConsumerPolicy policy) {
        return AddressConfigKeys.CONSUMER_POLICY.type().format(policy);
    }

    private static String policyNames() {
        OptionType<SlowConsumerPolicy> type = AddressConfigKeys.CONSUMER_POLICY.type();
        return String.join("|", List.of(SlowConsumerPolicy.values()).stream().map(type::format).toList());
    }
}
