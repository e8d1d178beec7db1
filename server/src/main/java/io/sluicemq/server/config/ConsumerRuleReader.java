package io.sluicemq.server.config;

import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.base.option.Problem;
import io.sluicemq.base.option.Settings;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressSettings;
import io.sluicemq.broker.flow.ConsumerPolicy;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.flow.FullPolicy;
import io.sluicemq.broker.flow.TopicRules;
import io.sluicemq.broker.flow.TopicRules.TopicRule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Builds slow-consumer rules from the configuration. Rejects rules without a threshold, policies that cannot act, keys
 * without effect, and topics shadowed by an earlier entry.
 */
final class ConsumerRuleReader {

    private ConsumerRuleReader() {}

    /** Reads the rule in {@code parent}, whose key path is {@code path}. Returns null if absent or invalid. */
    static ConsumerRule read(Settings parent, String path, List<Problem> problems) {
        if (!parent.has(AddressesSection.CONSUMER)) {
            return null;
        }
        Settings settings = parent.section(AddressesSection.CONSUMER);
        Settings policy = settings.section(AddressesSection.CONSUMER_POLICY_SECTION);
        String here = path + "." + AddressesSection.CONSUMER.key();
        if (!settings.has(AddressesSection.CONSUMER_POLICY_SECTION)) {
            problems.add(Problem.of(
                    settings.place(), here,
                    here + " has no 'policy': expected policy: {name: " + words() + "}"));
            return null;
        }
        Optional<ConsumerPolicy> name = policy.find(AddressesSection.CONSUMER_POLICY);
        if (name.isEmpty()) {
            return null; // already reported by the YAML reader
        }
        ConsumerRule rule = new ConsumerRule(
                settings.find(AddressesSection.CONSUMER_DEPTH).orElse(ConsumerRule.NONE),
                settings.find(AddressesSection.CONSUMER_MESSAGE_COUNT).orElse(ConsumerRule.NONE),
                settings.find(AddressesSection.CONSUMER_MESSAGE_AGE).map(Duration::toMillis).orElse(ConsumerRule.NONE),
                settings.find(AddressesSection.CONSUMER_RATE).orElse(ConsumerRule.NONE),
                settings.get(AddressesSection.CHECK_PERIOD).toNanos(),
                name.get(),
                policy.get(AddressesSection.DELETE_PERSISTENT),
                policy.get(AddressesSection.CUT));
        int before = problems.size();
        check(rule, settings, policy, here, problems);
        return problems.size() == before ? rule : null;
    }

    private static void check(
            ConsumerRule rule, Settings settings, Settings policy, String path, List<Problem> problems) {
        boolean limitsSize = rule.maxBytes() != ConsumerRule.NONE || rule.maxMessages() != ConsumerRule.NONE;
        boolean limitsTime = rule.maxAgeMillis() != ConsumerRule.NONE || rule.minPerSecond() != ConsumerRule.NONE;
        boolean refused = problems.stream().anyMatch(problem -> problem.key().startsWith(path + "."));
        String policyPath = path + "." + AddressesSection.CONSUMER_POLICY_SECTION.key();
        if (!refused && !limitsSize && !limitsTime) {
            problems.add(Problem.of(settings.place(), path, path
                    + " has no threshold: expected at least one of depth, message-count, message-age and rate"));
        } else if (!refused && rule.cycles() && !limitsSize) {
            refuse(policy, AddressesSection.CONSUMER_POLICY, policyPath,
                    "is 'cycle', which needs a size threshold: expected depth or message-count", problems);
        }
        if (rule.policy() != ConsumerPolicy.DELETE) {
            for (Option<?> option : List.<Option<?>>of(AddressesSection.DELETE_PERSISTENT, AddressesSection.CUT)) {
                if (policy.has(option)) {
                    refuse(policy, option, policyPath,
                            "has no effect with '" + word(rule.policy()) + "': it requires policy name 'delete'",
                            problems);
                }
            }
        }
    }

    /** Describes the conflict between a slow-consumer policy and an address-full policy, if any. */
    static Optional<String> conflict(ConsumerRule rule, AddressLimits limits) {
        if (rule == null) {
            return Optional.empty();
        }
        boolean ofMemoryOnly = limits.policy() == FullPolicy.PAGE && limits.pageLimitBytes() == AddressLimits.NONE;
        boolean limited = !ofMemoryOnly
                && (limits.policy() == FullPolicy.PAGE || limits.maxBytes() != AddressLimits.NONE
                        || limits.maxMessages() != AddressLimits.NONE);
        FullPolicy full = limits.policy();
        boolean conflicts = limited && switch (rule.policy()) {
            case CYCLE -> full != FullPolicy.RING;
            case FLOW -> full != FullPolicy.BLOCK && full != FullPolicy.PAGE;
            case DELETE, NOTIFY -> false;
        };
        if (!conflicts) {
            return Optional.empty();
        }
        String fullWord = AddressesSection.ADDRESS_FULL_POLICY.type().format(full);
        return Optional.of(rule.cycles()
                ? "'cycle' drops the oldest messages, but address-full-policy " + fullWord
                        + " does not: expected address-full-policy ring, page without page-limit-bytes, or no limit"
                        : "'flow' blocks producers, but address-full-policy " + fullWord
                        + " does not: expected address-full-policy block or page, or no limit");
    }

    static void refusePolicy(Settings parent, String path, String why, List<Problem> problems) {
        Settings policy = parent.section(AddressesSection.CONSUMER).section(AddressesSection.CONSUMER_POLICY_SECTION);
        refuse(policy, AddressesSection.CONSUMER_POLICY,
                path + "." + AddressesSection.CONSUMER.key() + "." + AddressesSection.CONSUMER_POLICY_SECTION.key(),
                "is invalid: " + why, problems);
    }

    private static void refuse(
            Settings settings, Option<?> option, String path, String what, List<Problem> problems) {
        String key = path + "." + option.key();
        problems.add(Problem.of(settings.place(option), key, key + " " + what));
    }

    static TopicRules topics(List<Settings> list, List<Problem> problems) {
        Map<String, TopicRule> rules = new LinkedHashMap<>();
        for (int i = 0; i < list.size(); i++) {
            Settings settings = list.get(i);
            Optional<String> key = settings.find(AddressesSection.TOPIC_KEY);
            if (key.isEmpty()) {
                continue; // already reported by the YAML reader
            }
            String path = AddressSettingsReader.path(AddressesSection.TOPICS, i);
            if (!settings.has(AddressesSection.CONSUMER)) {
                problems.add(Problem.of(settings.place(), path, path + " has no 'consumer': expected "
                        + "thresholds and a policy"));
                continue;
            }
            String keyPath = path + "." + AddressesSection.TOPIC_KEY.key();
            Optional<String> mistake = mistakeIn(key.get(), rules.keySet());
            mistake.ifPresent(what -> problems.add(Problem.of(
                    settings.place(AddressesSection.TOPIC_KEY), keyPath, keyPath + " '" + key.get() + "' " + what)));
            ConsumerRule rule = read(settings, path, problems);
            if (rule != null && mistake.isEmpty()) {
                rules.put(key.get(), new TopicRule(key.get(), rule));
            }
        }
        return new TopicRules(List.copyOf(rules.values()));
    }

    private static Optional<String> mistakeIn(String key, Iterable<String> before) {
        for (String word : key.split("\\.", -1)) {
            if (word.length() > 1 && (word.contains("*") || word.contains("#"))) {
                return Optional.of("has a wildcard inside the word '" + word
                        + "': expected '*' (one word) or '#' (any number of words) between dots");
            }
        }
        for (String each : before) {
            if (!each.equals(key) && TopicRules.covers(each, key)) {
                return Optional.of("is shadowed by the earlier entry '" + each + "': move it before that entry");
            }
        }
        return Optional.empty();
    }

    /** A queue bound to a topic can have any name, so the rule must be compatible with the catch-all limits. */
    static void checkTopics(List<Settings> list, AddressSettings settings, List<Problem> problems) {
        List<AddressLimits> general = new ArrayList<>();
        AddressSettingsReader.namesOf("#").forEach(name -> general.add(settings.limitsOf(name)));
        for (int i = 0; i < list.size(); i++) {
            Optional<String> key = list.get(i).find(AddressesSection.TOPIC_KEY);
            ConsumerRule rule = settings.topics().rules().stream()
                    .filter(each -> key.isPresent() && each.key().equals(key.get()))
                    .map(TopicRule::consumer)
                    .findFirst()
                    .orElse(null);
            String path = AddressSettingsReader.path(AddressesSection.TOPICS, i);
            Settings item = list.get(i);
            general.stream().flatMap(limits -> conflict(rule, limits).stream()).findFirst()
                    .ifPresent(why -> refusePolicy(item, path, why, problems));
        }
    }

    private static String word(ConsumerPolicy policy) {
        return AddressesSection.CONSUMER_POLICY.type().format(policy);
    }

    private static String words() {
        OptionType<ConsumerPolicy> type = AddressesSection.CONSUMER_POLICY.type();
        return String.join("|", List.of(ConsumerPolicy.values()).stream().map(type::format).toList());
    }
}
