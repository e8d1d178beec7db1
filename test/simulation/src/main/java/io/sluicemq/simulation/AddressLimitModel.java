package io.sluicemq.simulation;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.BLOCK_TIMEOUT;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static io.sluicemq.broker.settings.AddressConfigKeys.PAGE_LIMIT_BYTES;
import static io.sluicemq.broker.settings.AddressConfigKeys.RESUME_THRESHOLD;

import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.base.BoundedUsage;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.broker.resource.capacity.GateOracle;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.config.BrokerConfig;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Chooses and changes a run's address limits and decides which publish outcomes they permit. Changes reach the loops
 * one by one, so any setting since the last quiescent moment may be in effect.
 */
final class AddressLimitModel {

    static final String HOST = "/";

    private static final Setting NONE = new Setting(AddressSettings.NONE, AddressLimits.UNLIMITED);
    private static final long MILLI = 1_000_000;

    private final RandomGenerator random;
    /** Whether the virtual host has limits, which is decided at the broker's start. */
    private final boolean host;
    private final boolean exchanges;
    private final List<Setting> settings = new ArrayList<>();
    /** The index of the oldest setting that may be in effect. */
    private int oldest;
    private long changes;

    /** Limits and slow consumer settings applied together. The oracles ask after every step, so it caches the merged rules. */
    private record Setting(AddressSettings addresses, AddressLimits host, Map<String, AddressLimits> limits,
            Map<String, Optional<SlowConsumerPolicy>> policies) {

        Setting(AddressSettings addresses, AddressLimits host) {
            this(addresses, host, new ConcurrentHashMap<>(), new ConcurrentHashMap<>());
        }

        AddressLimits of(String address) {
            return limits.computeIfAbsent(address, addresses::limitsOf);
        }

        boolean has(SlowConsumerPolicy policy, String queue) {
            return policies.computeIfAbsent(queue, this::policyOf).orElse(null) == policy;
        }

        private Optional<SlowConsumerPolicy> policyOf(String queue) {
            return Optional.ofNullable(addresses.ruleOf(queue).slowConsumer()).map(SlowConsumerSettings::policy);
        }

        /** Whether the oldest messages may be evicted. */
        boolean rings(String address) {
            return of(address).policy() == AddressFullPolicy.RING || has(SlowConsumerPolicy.CYCLE, address);
        }
    }

    /** @param random a separate generator, so that choosing limits does not affect the rest of the run */
    private AddressLimitModel(RandomGenerator random, Setting first, boolean host, boolean exchanges) {
        this.random = random;
        this.host = host;
        this.exchanges = exchanges;
        settings.add(first);
    }

    static AddressLimitModel none() {
        return new AddressLimitModel(null, NONE, false, false);
    }

    static AddressLimitModel of(RandomGenerator random) {
        boolean host = random.nextInt(3) == 0;
        boolean exchanges = random.nextInt(2) == 0;
        return new AddressLimitModel(random, random.nextBoolean() ? NONE : choose(random, host, exchanges), host,
                exchanges);
    }

    boolean isOn() {
        return random != null;
    }

    long changes() {
        return changes;
    }

    // ---- choosing

    private static Setting choose(RandomGenerator random, boolean host, boolean exchanges) {
        List<AddressRule> rules = new ArrayList<>();
        for (String queue : BrokerModel.QUEUES) {
            if (random.nextInt(5) < 3) {
                rules.add(rule(random, queue, random.nextBoolean() ? consumers(random) : null));
            }
        }
        if (exchanges && random.nextBoolean()) {
            rules.add(rule(random, BrokerModel.EXCHANGE, null));
        }
        if (exchanges && random.nextInt(3) == 0) {
            rules.add(rule(random, BrokerModel.TEMPORARY_EXCHANGE, null));
        }
        // The model expects evictions only from a queue's own ring.
        rules.removeIf(rule -> !BrokerModel.QUEUES.contains(rule.match())
                && rule.find(ADDRESS_FULL_POLICY).filter(AddressFullPolicy.RING::equals).isPresent());
        if (random.nextInt(6) == 0) {
            rules.add(AddressRule.of("#").with(RESUME_THRESHOLD, oneOf(random, 0, 50, 100)));
        }
        AddressLimits hosts = AddressLimits.UNLIMITED;
        if (host && random.nextInt(3) > 0) {
            hosts = new AddressSettings(List.of(rule(random, HOST, null))).limitsOf(HOST);
            hosts = new AddressLimits(
                    hosts.maxBytes() == AddressLimits.NONE ? AddressLimits.NONE : hosts.maxBytes() * 8,
                    hosts.maxMessages() == AddressLimits.NONE ? AddressLimits.NONE : hosts.maxMessages() * 4,
                    hosts.policy() == AddressFullPolicy.RING ? AddressFullPolicy.BLOCK : hosts.policy(),
                    hosts.resumeThresholdPercent(),
                    hosts.pageLimitBytes(), hosts.blockTimeoutNanos(), UncooperativeProducerAction.PAUSE);
        }
        return new Setting(new AddressSettings(rules), hosts);
    }

    /** @param consumers the slow consumer settings, or null */
    private static AddressRule rule(RandomGenerator random, String address, SlowConsumerSettings consumers) {
        AddressFullPolicy policy = policy(random, consumers == null ? SlowConsumerPolicy.NOTIFY : consumers.policy());
        boolean cycles = consumers != null && consumers.cycles();
        return AddressRule.of(address)
                .with(MAX_SIZE_BYTES, bytes(oneOf(random, 0, 700, 2000, 8000, 40_000)))
                .with(MAX_SIZE_MESSAGES, bytes(oneOf(random, 0, 1, 3, 10, 40)))
                .with(ADDRESS_FULL_POLICY, policy)
                .with(RESUME_THRESHOLD, random.nextBoolean() ? null : oneOf(random, 0, 50, 80, 100))
                .with(PAGE_LIMIT_BYTES,
                        policy == AddressFullPolicy.PAGE && !cycles ? bytes(oneOf(random, 0, 4000, 30_000)) : null)
                .with(BLOCK_TIMEOUT, random.nextInt(3) > 0 ? null : Duration.ofMillis(oneOf(random, 1, 50, 1000)))
                .withSlowConsumer(consumers);
    }

    /** Chooses a policy compatible with the slow consumer policy. */
    private static AddressFullPolicy policy(RandomGenerator random, SlowConsumerPolicy consumers) {
        AddressFullPolicy[] policies = switch (consumers) {
            case DELETE, NOTIFY ->
                new AddressFullPolicy[] {AddressFullPolicy.BLOCK, AddressFullPolicy.BLOCK, AddressFullPolicy.BLOCK,
                    AddressFullPolicy.PAGE,
                    AddressFullPolicy.DROP, AddressFullPolicy.FAIL, AddressFullPolicy.RING};
            case FLOW ->
                new AddressFullPolicy[] {AddressFullPolicy.BLOCK, AddressFullPolicy.PAGE, AddressFullPolicy.PAGE};
            case CYCLE -> new AddressFullPolicy[] {AddressFullPolicy.PAGE, AddressFullPolicy.RING};
        };
        return policies[random.nextInt(policies.length)];
    }

    /** Periods are short enough for one-second runs. No queue is a transient subscription, so none is deleted. */
    private static SlowConsumerSettings consumers(RandomGenerator random) {
        SlowConsumerPolicy[] policies = {SlowConsumerPolicy.DELETE, SlowConsumerPolicy.DELETE,
            SlowConsumerPolicy.DELETE,
            SlowConsumerPolicy.NOTIFY, SlowConsumerPolicy.FLOW, SlowConsumerPolicy.FLOW, SlowConsumerPolicy.CYCLE};
        SlowConsumerPolicy policy = policies[random.nextInt(policies.length)];
        int messages = oneOf(random, -1, 1, 2, 5);
        int bytes = oneOf(random, -1, -1, 500, 2000);
        if (messages < 0 && bytes < 0 && policy == SlowConsumerPolicy.CYCLE) {
            messages = 10;
        }
        int age = oneOf(random, -1, -1, 5, 100);
        boolean none = messages < 0 && bytes < 0 && age < 0;
        return new SlowConsumerSettings(
                bytes, messages, age, none ? oneOf(random, 1, 100, 1000) : oneOf(random, -1, -1, 100),
                oneOf(random, 1, 2, 5, 50) * MILLI, policy, false, DisconnectScope.CHANNEL);
    }

    private static Long bytes(int value) {
        return value == 0 ? null : Long.valueOf(value);
    }

    private static int oneOf(RandomGenerator random, int... values) {
        return SimulationProfile.oneOf(random, values);
    }

    /** The queues that currently have slow consumer settings. */
    List<String> ruled() {
        return BrokerModel.QUEUES.stream()
                .filter(queue -> latest().addresses().ruleOf(queue).slowConsumer() != null)
                .toList();
    }

    // ---- applying

    BrokerConfig configure(BrokerConfig config) {
        BrokerConfig limited = config.withAddressSettings(latest().addresses());
        return host ? limited.withVirtualHostLimits(Map.of(HOST, latest().host())) : limited;
    }

    /** After a start only the latest setting is in effect. */
    void begun() {
        oldest = settings.size() - 1;
    }

    void change(BrokerEngine engine) {
        if (isOn()) {
            set(engine, random.nextInt(5) == 0 ? NONE : choose(random, host, exchanges));
        }
    }

    private void set(BrokerEngine engine, Setting next) {
        changes++;
        settings.add(next);
        engine.addressSettings(next.addresses());
        if (host) {
            engine.virtualHostLimits(Map.of(HOST, next.host()));
        }
    }

    private Setting latest() {
        return settings.getLast();
    }

    /** At quiescence only the latest setting is in effect. */
    void settled() {
        begun();
    }

    String describe(int from, Iterable<String> addresses) {
        StringBuilder text = new StringBuilder();
        for (Setting setting : settings.subList(from, settings.size())) {
            text.append("\n  ").append(setting.host());
            addresses.forEach(address -> text.append(", ").append(address).append(' ').append(setting.of(address)));
        }
        return text.toString();
    }

    // ---- permitted outcomes

    int oldest() {
        return oldest;
    }

    int end() {
        return settings.size();
    }

    private boolean any(int from, int end, Predicate<Setting> condition) {
        for (int i = from; i < Math.min(end, settings.size()); i++) {
            if (condition.test(settings.get(i))) {
                return true;
            }
        }
        return false;
    }

    /** Whether any setting since {@code from} permits a rejection; the virtual host is charged {@code copies} times. */
    boolean mayRefuse(int from, Iterable<String> addresses, long bytes, long messages, long copies) {
        return any(from, settings.size(), setting -> {
            if (mayRefuse(setting.host(), bytes * copies, messages * copies)) {
                return true;
            }
            for (String address : addresses) {
                boolean mayBeBlocked = setting.has(SlowConsumerPolicy.FLOW, address);
                if (mayBeBlocked && setting.of(address).blockTimeoutNanos() != AddressLimits.NONE) {
                    return true;
                }
                // An exchange counts an entry for each further queue.
                boolean shared = address.equals(BrokerModel.EXCHANGE) || address.equals(BrokerModel.TEMPORARY_EXCHANGE);
                long entries = shared ? messages * (copies - 1) * Message.ENTRY_BYTES : 0;
                if (mayRefuse(setting.of(address), bytes + entries, messages)) {
                    return true;
                }
            }
            return false;
        });
    }

    private static boolean mayRefuse(AddressLimits limits, long bytes, long messages) {
        long maxBytes = GateOracle.maxBytes(limits);
        long maxMessages = GateOracle.maxMessages(limits);
        if (maxBytes == BoundedUsage.UNLIMITED && maxMessages == BoundedUsage.UNLIMITED) {
            return false;
        }
        return switch (limits.policy()) {
            case FAIL -> true;
            case BLOCK, PAGE -> limits.blockTimeoutNanos() != AddressLimits.NONE || bytes > maxBytes
                    || messages > maxMessages;
            case DROP, RING -> false;
        };
    }

    /** Whether any setting in the range permits a drop. */
    boolean mayDrop(int from, int end, Iterable<String> addresses) {
        return any(from, end, setting -> {
            if (drops(setting.host())) {
                return true;
            }
            for (String address : addresses) {
                if (drops(setting.of(address))) {
                    return true;
                }
            }
            return false;
        });
    }

    private static boolean drops(AddressLimits limits) {
        return limits.policy() == AddressFullPolicy.DROP;
    }

    /** Whether the address is or was unlimited, so that unreserved messages may be in flight. */
    boolean mayBeUnreserved(String address) {
        return any(oldest, settings.size(), setting -> {
            AddressLimits limits = address.equals(HOST) ? setting.host() : setting.of(address);
            return setting.rings(address)
                    || GateOracle.maxBytes(limits) == BoundedUsage.UNLIMITED
                            && GateOracle.maxMessages(limits) == BoundedUsage.UNLIMITED;
        });
    }

    boolean mayEvict(int from, String address) {
        return any(from, settings.size(), setting -> setting.rings(address));
    }

    /** Whether the cycle policy may apply; it reaches a queue only after start-up. */
    boolean mayCycle(int from, String queue) {
        return any(from, settings.size(), setting -> setting.has(SlowConsumerPolicy.CYCLE, queue));
    }

    /** Whether the flow policy may block the queue's producers. */
    boolean mayBeBlocked(String queue) {
        return any(oldest, settings.size(), setting -> setting.has(SlowConsumerPolicy.FLOW, queue));
    }
}
