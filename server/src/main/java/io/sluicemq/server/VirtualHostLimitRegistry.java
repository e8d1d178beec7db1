package io.sluicemq.server;

import io.sluicemq.base.Quota;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.DeprecatedNames;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;
import io.sluicemq.broker.capacity.AddressLimits;
import io.sluicemq.broker.config.VirtualHostQuotas;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.VhostConfigKeys;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** The effective virtual host limits: the configured values plus runtime overrides. Thread-safe. */
final class VirtualHostLimitRegistry {

    private static final List<Option<Long>> OPTIONS = List.of(
            VhostConfigKeys.HOST_MAX_SIZE_BYTES, VhostConfigKeys.HOST_MAX_SIZE_MESSAGES,
            VhostConfigKeys.HOST_MAX_CONNECTIONS,
            VhostConfigKeys.HOST_MAX_QUEUES, VhostConfigKeys.HOST_MAX_MESSAGE_SIZE);

    private final BrokerRuntime runtime;
    /** One entry per virtual host, containing only the limits that are set. */
    private final Map<String, Map<Option<Long>, Long>> limits = new LinkedHashMap<>();
    /** The limits overridden since the last reload, by virtual host. */
    private final Map<String, Set<Option<Long>>> overridden = new HashMap<>();

    VirtualHostLimitRegistry(BrokerRuntime runtime, ServerConfig config) {
        this.runtime = runtime;
        config.virtualHosts().forEach(name -> limits.put(name, read(config, name)));
    }

    private static Map<Option<Long>, Long> read(ServerConfig config, String name) {
        Map<Option<Long>, Long> read = new HashMap<>();
        VirtualHostQuotas counts = config.hostLimits().getOrDefault(name, VirtualHostQuotas.NONE);
        put(read, VhostConfigKeys.HOST_MAX_CONNECTIONS, counts.maxConnections(), Quota.UNLIMITED);
        put(read, VhostConfigKeys.HOST_MAX_QUEUES, counts.maxQueues(), Quota.UNLIMITED);
        put(read, VhostConfigKeys.HOST_MAX_MESSAGE_SIZE, counts.maxMessageBytes(), Quota.UNLIMITED);
        AddressLimits stored = config.virtualHostLimits().get(name);
        if (stored != null) {
            put(read, VhostConfigKeys.HOST_MAX_SIZE_BYTES, stored.maxBytes(), AddressLimits.NONE);
            put(read, VhostConfigKeys.HOST_MAX_SIZE_MESSAGES, stored.maxMessages(), AddressLimits.NONE);
        }
        return read;
    }

    private static void put(Map<Option<Long>, Long> to, Option<Long> option, long max, long none) {
        if (max != none) {
            to.put(option, max);
        }
    }

    /**
     * @param needRestart virtual hosts that gain their first size limit, which requires a restart
     * @param reverted descriptions of the runtime overrides that were reverted
     */
    record ReloadOutcome(List<String> needRestart, List<String> reverted) {}

    /** Applies a configuration to the existing virtual hosts. */
    synchronized ReloadOutcome replace(ServerConfig config) {
        List<String> reverted = new ArrayList<>();
        limits.replaceAll((name, before) -> {
            Map<Option<Long>, Long> next = read(config, name);
            String lost = OPTIONS.stream()
                    .filter(option -> overridden.getOrDefault(name, Set.of()).contains(option))
                    .filter(option -> !Objects.equals(before.get(option), next.get(option)))
                    .map(option -> option.key() + "=" + (before.containsKey(option) ? before.get(option) : "none"))
                    .collect(Collectors.joining(", "));
            if (!lost.isEmpty()) {
                reverted.add("virtual-host-limits of " + name + " (reverted: " + lost + ", set at run time)");
            }
            return next;
        });
        overridden.clear();
        return new ReloadOutcome(runtime.serving().isPresent() ? apply() : List.of(), reverted);
    }

    /** Returns the limits by virtual host and configuration key. An unlimited host has an empty map. */
    synchronized Map<String, Map<String, Long>> all() {
        Map<String, Map<String, Long>> all = new LinkedHashMap<>();
        limits.forEach((name, values) -> {
            Map<String, Long> named = new LinkedHashMap<>();
            OPTIONS.stream().filter(values::containsKey)
                    .forEach(option -> named.put(option.key(), values.get(option)));
            all.put(name, named);
        });
        return all;
    }

    /**
     * Overrides one limit until the next reload; an empty value removes it.
     *
     * @throws IllegalArgumentException if the virtual host, key or value is invalid
     * @throws IllegalStateException if the change requires a restart; nothing is changed
     */
    synchronized void set(String virtualHost, String key, Optional<Long> max) {
        Map<Option<Long>, Long> values = limits.get(virtualHost);
        if (values == null) {
            throw new IllegalArgumentException("unknown vhost '" + virtualHost + "'");
        }
        List<String> keys = OPTIONS.stream().map(Option::key).toList();
        String current = DeprecatedNames.resolveKey(key, keys, ConfigLocation.of("the request"));
        Option<Long> option = OPTIONS.stream().filter(each -> each.key().equals(current)).findFirst()
                .orElseThrow(() -> new IllegalArgumentException("unknown vhost limit '" + key + "': expected one of "
                        + String.join(", ", keys)));
        Long before = values.get(option);
        try {
            if (max.isPresent()) {
                values.put(option, option.parse(Long.toString(max.get())));
            } else {
                values.remove(option);
            }
        } catch (InvalidOptionValueException e) {
            throw new IllegalArgumentException(key + " cannot be " + max.get() + ": expected " + e.expected(), e);
        }
        if (apply().contains(virtualHost)) {
            if (before == null) {
                values.remove(option);
            } else {
                values.put(option, before);
            }
            throw new IllegalStateException("vhost '" + virtualHost + "' had no size or message limit at startup: set "
                    + key + " in the configuration and restart the broker");
        }
        overridden.computeIfAbsent(virtualHost, name -> new HashSet<>()).add(option);
    }

    private List<String> apply() {
        Map<String, VirtualHostQuotas> counts = new HashMap<>();
        Map<String, AddressLimits> stored = new HashMap<>();
        limits.forEach((name, values) -> {
            counts.put(name, new VirtualHostQuotas(
                    values.getOrDefault(VhostConfigKeys.HOST_MAX_CONNECTIONS, Quota.UNLIMITED),
                    values.getOrDefault(VhostConfigKeys.HOST_MAX_QUEUES, Quota.UNLIMITED),
                    values.getOrDefault(VhostConfigKeys.HOST_MAX_MESSAGE_SIZE, Quota.UNLIMITED)));
            long bytes = values.getOrDefault(VhostConfigKeys.HOST_MAX_SIZE_BYTES, AddressLimits.NONE);
            long messages = values.getOrDefault(VhostConfigKeys.HOST_MAX_SIZE_MESSAGES, AddressLimits.NONE);
            if (bytes != AddressLimits.NONE || messages != AddressLimits.NONE) {
                stored.put(name, AddressLimits.ofVirtualHost(bytes, messages));
            }
        });
        BrokerEngine engine = runtime.engine();
        engine.hostLimits(counts);
        return engine.virtualHostLimits(stored);
    }
}
