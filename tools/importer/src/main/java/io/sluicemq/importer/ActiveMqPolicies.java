package io.sluicemq.importer;

import static io.sluicemq.importer.ImportedConfig.QUEUES;
import static io.sluicemq.importer.ImportedConfig.TOPICS;
import static io.sluicemq.importer.SettingMapping.NONE;

import io.sluicemq.importer.ImportNote.Kind;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Translates the destination policies and the redelivery plugin of ActiveMQ Classic to address settings. */
final class ActiveMqPolicies {

    private static final String DEAD_LETTERS = "dead-letter-address";
    private static final String DEFAULT_DEAD_LETTER_QUEUE = "ActiveMQ.DLQ";
    private static final String FULL_POLICY = "address-full-policy";
    private static final String PENDING_LIMIT = "non-durable-subscription-limit";
    private static final String SLOW_CONSUMER = "slow-consumer";
    private static final long DEFAULT_SLOW_MILLIS = 30_000;

    /** ActiveMQ applies one entry to a destination, but SluiceMQ inherits keys. These values cancel inherited ones. */
    private static final Map<String, Object> NEUTRAL = Map.of("max-size-bytes", NONE, FULL_POLICY, "page",
            "block-timeout", NONE, "auto-delete-delay", NONE, PENDING_LIMIT, NONE,
            DEAD_LETTERS, DEFAULT_DEAD_LETTER_QUEUE, SLOW_CONSUMER,
            new OutputNode(null).put("message-age", "365d").put("policy", Map.of("name", "notify")).content());

    private final ImportedConfig config;
    private final Map<String, SourceNode> entries = new LinkedHashMap<>();
    private final List<SourceNode> systemUsage = new ArrayList<>();
    private boolean persistent = true;

    ActiveMqPolicies(ImportedConfig config) {
        this.config = config;
    }

    void translate(ActiveMqTranslator source, List<SourceNode> brokers) {
        for (SourceNode broker : brokers) {
            broker.each("persistent", node -> {
                persistent &= node.flag();
                node.note(Kind.NOT_NEEDED, "persistent messages are always stored on disk");
            });
        }
        source.each("systemUsage", usage -> systemUsage.add(usage.find("systemUsage").orElse(usage)));
        source.each("policyEntry",
                entry -> ActiveMqTranslator.entryPatterns(entry).forEach(each -> policy(entry, each)));
        entries.forEach((pattern, entry) -> entries.keySet().stream()
                .filter(wider -> ImportedConfig.bySpecificity(pattern, wider) < 0
                        && ImportedConfig.overlap(pattern, wider))
                .forEach(wider -> NEUTRAL.keySet().stream().sorted().filter(config.addressSettings(wider)::has)
                        .forEach(key -> byDefault(pattern, key, Objects.requireNonNull(NEUTRAL.get(key)), entry))));
        source.each("redeliveryPolicy",
                policy -> ActiveMqTranslator.entryPatterns(policy).forEach(each -> redelivery(policy, each)));
        for (SourceNode broker : brokers) {
            if (broker.name().equals("broker")) {
                // ActiveMQ keeps expired persistent messages by default; SluiceMQ needs a target to do so.
                byDefault(QUEUES + "#", DEAD_LETTERS, DEFAULT_DEAD_LETTER_QUEUE, broker);
                byDefault(TOPICS + "#", DEAD_LETTERS, DEFAULT_DEAD_LETTER_QUEUE, broker);
                byDefault(TOPICS + "#", "non-durable-subscription-dead-letters", false, broker);
                broker.approximated("expired messages of queues and durable subscriptions are dead-lettered even if"
                        + " they are not persistent");
            }
        }
    }

    private boolean byDefault(String pattern, String key, Object value, SourceNode source) {
        boolean absent = !config.addressSettings(pattern).has(key);
        if (absent) {
            config.addressSettings(pattern).option(key, value, source);
        }
        return absent;
    }

    private void policy(SourceNode entry, String pattern) {
        entries.putIfAbsent(pattern, entry);
        OutputNode settings = config.addressSettings(pattern);
        entry.each("memoryLimit", limit -> memoryLimit(entry, limit, settings));
        entry.each("producerFlowControl", enabled -> {
            if (!enabled.flag()) {
                enabled.approximated("producers are still blocked when the broker runs out of memory or disk");
            }
        });
        entry.each("gcInactiveDestinations", enabled -> {
            long millis = entry.find("inactiveTimeoutBeforeGC", "inactiveTimoutBeforeGC").map(SourceNode::number)
                    .orElse(60_000L);
            settings.option("auto-delete-delay",
                    enabled.flag() ? SettingMapping.duration(Math.max(millis, 1000)) : NONE, enabled);
        });
        entry.each("prioritizedMessages", enabled -> {
            if (!enabled.flag()) {
                throw enabled.unsupported("JMS queues always deliver by priority");
            }
        });
        entry.each("deadLetterStrategy", strategies -> deadLetters(strategies, pattern, settings));
        entry.each("slowConsumerStrategy/abortSlowConsumerStrategy", each -> abort(each, "maxSlowDuration", settings));
        entry.each("slowConsumerStrategy/abortSlowAckConsumerStrategy",
                each -> abort(each, "maxTimeSinceLastAck", settings));
        entry.each("pendingMessageLimitStrategy/constantPendingMessageLimitStrategy", strategy -> {
            long limit = strategy.find("limit").map(SourceNode::number).orElse(-1L);
            if (limit > 0 && !pattern.startsWith(QUEUES)) {
                settings.option(PENDING_LIMIT, limit, strategy);
            } else {
                strategy.skip(Kind.UNSUPPORTED, "only a positive limit for topics is imported");
            }
        });
    }

    private Optional<SourceNode> failureSetting(SourceNode entry, String name) {
        return entry.find(name).or(() -> systemUsage.stream().flatMap(usage -> usage.find(name).stream()).findFirst());
    }

    private void memoryLimit(SourceNode entry, SourceNode limit, OutputNode settings) {
        if (limit.bytes() <= 0) {
            return;
        }
        String policy = "page";
        // Every other cursor moves messages to disk before the limit is reached.
        boolean inMemory = Stream.of("pendingQueuePolicy/vmQueueCursor", "pendingSubscriberPolicy/vmCursor",
                "pendingDurableSubscriberPolicy/vmDurableCursor").anyMatch(path -> !entry.all(path).isEmpty());
        if (entry.flag("producerFlowControl", true) && (inMemory || !persistent)) {
            Optional<SourceNode> timeout =
                    failureSetting(entry, "sendFailIfNoSpaceAfterTimeout").filter(each -> each.number() > 0);
            boolean fails = failureSetting(entry, "sendFailIfNoSpace").filter(SourceNode::flag).isPresent();
            policy = fails ? "fail" : "block";
            timeout.filter(each -> !fails).ifPresent(each -> settings.option("block-timeout",
                    SettingMapping.duration(Math.max(each.number(), 1000)), each));
        }
        if (policy.equals("page")) {
            Stream.of("sendFailIfNoSpace", "sendFailIfNoSpaceAfterTimeout").forEach(name -> entry.each(name,
                    node -> node.skip(Kind.NOT_NEEDED, "messages are paged at the memoryLimit")));
        }
        settings.option("max-size-bytes", SettingMapping.size(limit), limit);
        settings.option(FULL_POLICY, policy, limit);
    }

    private static void deadLetters(SourceNode strategies, String pattern, OutputNode settings) {
        strategies.each("sharedDeadLetterStrategy", strategy -> target(strategy, settings,
                strategy.all("deadLetterQueue/queue").stream().map(queue -> queue.get("physicalName", "name").text())
                        .findFirst().orElse(DEFAULT_DEAD_LETTER_QUEUE)));
        strategies.each("individualDeadLetterStrategy", strategy -> {
            String name = pattern.matches(".*[*#].*") ? "{name}" : ImportedConfig.withoutPrefix(pattern);
            if (!pattern.startsWith(QUEUES) && strategy.flag("destinationPerDurableSubscriber", false)) {
                strategy.approximated("the subscriptions of a topic share one dead-letter queue");
            }
            String kind = pattern.startsWith(QUEUES) ? "Queue" : "Topic";
            String attribute = pattern.startsWith(QUEUES) ? "queue" : "topic";
            if (!strategy.flag("useQueueFor" + kind + "Messages", true)) {
                strategy.approximated("dead letters go to a queue, not a topic");
            }
            target(strategy, settings, strategy.text(attribute + "Prefix", "ActiveMQ.DLQ." + kind + ".") + name
                    + strategy.text(attribute + "Suffix", ""));
        });
    }

    private static void target(SourceNode strategy, OutputNode settings, String queue) {
        // An invalid target would be commented out, and max-delivery-attempts would then discard messages.
        if (queue.isEmpty() || queue.equals(NONE) || queue.equals("{name}") || queue.startsWith("amq.")) {
            throw strategy.unsupported("the name of the dead-letter queue is reserved");
        }
        settings.option(DEAD_LETTERS, queue, strategy);
        boolean keepsExpired = strategy.flag("processExpired", true);
        if (!strategy.flag("processNonPersistent", false) || !keepsExpired) {
            strategy.approximated("expired and non-persistent messages are dead-lettered too");
        }
    }

    private static void abort(SourceNode strategy, String threshold, OutputNode settings) {
        long millis = strategy.find(threshold).map(SourceNode::number).orElse(DEFAULT_SLOW_MILLIS);
        if (millis <= 0) {
            throw strategy.unsupported("only a strategy with a positive " + threshold + " is imported");
        }
        OutputNode policy = new OutputNode(strategy).put("name", "delete")
                .put("disconnect-scope", strategy.flag("abortConnection", false) ? null : "consumer");
        settings.add(SLOW_CONSUMER, new OutputNode(strategy).put("message-age", SettingMapping.duration(millis))
                .put("check-period", SettingMapping
                        .duration(strategy.find("checkPeriod").map(SourceNode::number).orElse(DEFAULT_SLOW_MILLIS)))
                .put("policy", policy.content()));
        strategy.approximated("a consumer is disconnected if its oldest message is this old and it is not catching up");
    }

    private void redelivery(SourceNode policy, String pattern) {
        OutputNode settings = config.addressSettings(pattern);
        long redeliveries = policy.find("maximumRedeliveries").map(SourceNode::number).orElse(6L);
        long delay = policy.find("initialRedeliveryDelay").map(SourceNode::number).orElse(1000L);
        boolean backsOff = policy.flag("useExponentialBackOff", false);
        double multiplier = backsOff ? policy.find("backOffMultiplier").map(SourceNode::decimal).orElse(5.0) : 1.0;
        long max = policy.find("maximumRedeliveryDelay").map(SourceNode::number).orElse(-1L);
        policy.find("redeliveryDelay").filter(later -> later.number() != delay)
                .ifPresent(later -> later.approximated("initialRedeliveryDelay is used instead"));
        settings.option("max-delivery-attempts", redeliveries < 0 ? NONE : (Object) (redeliveries + 1), policy);
        settings.option("redelivery-delay", SettingMapping.duration(Math.max(delay, 0)), policy);
        settings.option("redelivery-delay-multiplier", multiplier, policy);
        if (backsOff) {
            settings.option("max-redelivery-delay", max > 0 ? SettingMapping.duration(max) : "365d", policy);
        }
        if (entries.keySet().stream().noneMatch(
                each -> ImportedConfig.covers(each, pattern) && config.addressSettings(each).has(DEAD_LETTERS))) {
            byDefault(pattern, DEAD_LETTERS, DEFAULT_DEAD_LETTER_QUEUE, policy);
        }
        settings.option("redeliver-poison-messages", true, policy);
        policy.approximated("also counts and delays the messages that return to the queue when a consumer closes");
    }
}
