package io.sluicemq.shard.partition;

import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * The resources of a partitioned virtual host, as {@link Placement#declarations} stores them.
 *
 * @param version grows with each change
 * @param activeVersion the latest version that every partition has applied, except for what it has rejected
 * @param active what every partition has before it serves clients
 * @param added what some partition may lack, and clients therefore cannot see
 * @param removed what some partition may still have. Only this list deletes a resource; its absence never does.
 * @param failure why partitions have rejected the changes that {@code activeVersion} has left pending
 */
record PartitionDeclarations(
        long version, long activeVersion, TopologyDeclarations active, TopologyDeclarations added,
        TopologyDeclarations removed, String failure) {

    /** One partition's result for a version: the reason for each rejection, by index in {@link #pending}. */
    record Outcome(long version, Map<Integer, String> rejections) {}

    private static final int MAX_REASONS = 3;

    private static final JsonMapper JSON =
            JsonMapper.builder().enable(MapperFeature.REQUIRE_SETTERS_FOR_GETTERS).build();

    static PartitionDeclarations of(String virtualHost, Placement placement) {
        TopologyDeclarations none = TopologyDeclarations.of(virtualHost, List.of());
        return placement.declarations().isEmpty()
                ? new PartitionDeclarations(0, 0, none, none, none, "")
                : JSON.readValue(placement.declarations(), PartitionDeclarations.class);
    }

    String text() {
        return JSON.writeValueAsString(this);
    }

    static String encode(TopologyDeclarations resources) {
        return JSON.writeValueAsString(resources);
    }

    static TopologyDeclarations decode(String resources) {
        return JSON.readValue(resources, TopologyDeclarations.class);
    }

    /** Returns the active and the added declarations, followed by {@code more}. */
    TopologyDeclarations wanted(List<?> more) {
        return list(Stream.of(active.specs(), added.specs(), more).flatMap(List::stream));
    }

    List<Object> pending() {
        return Stream.concat(added.specs().stream(), removed.specs().stream()).toList();
    }

    boolean isPending(List<?> specs) {
        Set<Object> keys = keysOf(list(pending().stream()));
        return asStored(specs).stream().anyMatch(spec -> keys.contains(keyOf(spec)));
    }

    /** Returns the declarations that neither exist nor need a resource that is being deleted. */
    List<Object> unknown(List<?> specs) {
        Set<Object> deleted = keysOf(removed);
        Set<Object> known = keysOf(wanted(List.of()));
        return asStored(specs).stream().filter(spec -> !dependsOn(spec, deleted) && known.add(keyOf(spec))).toList();
    }

    /**
     * Returns the state after every partition has applied this version. What one has rejected stays pending, because
     * the others may have stored messages in it.
     */
    PartitionDeclarations completed(List<Outcome> outcomes) {
        TreeMap<Integer, String> rejections = new TreeMap<>();
        outcomes.forEach(each -> rejections.putAll(each.rejections));
        Set<Object> rejected = keysOf(list(rejections.keySet().stream().map(pending()::get)));
        return new PartitionDeclarations(version, version,
                list(Stream.concat(
                        active.specs().stream(), added.specs().stream().filter(spec -> !dependsOn(spec, rejected)))),
                list(added.specs().stream().filter(spec -> dependsOn(spec, rejected))),
                list(removed.specs().stream().filter(spec -> rejected.contains(keyOf(spec)))),
                rejections.reversed().values().stream().distinct().limit(MAX_REASONS)
                        .collect(Collectors.joining("; ")));
    }

    /**
     * Adds valid declarations, unless they exist. Repeating a rejected one makes the partitions try again.
     *
     * @throws ShardRequestException if one needs a resource whose deletion is incomplete
     */
    PartitionDeclarations with(List<?> specs) {
        Set<Object> deleted = keysOf(removed);
        Set<Object> known = keysOf(wanted(List.of()));
        List<Object> next = new ArrayList<>(added.specs());
        for (Object spec : asStored(specs)) {
            if (dependsOn(spec, deleted)) {
                throw new ShardRequestException(
                        "an earlier deletion of this resource has not reached every partition yet");
            }
            // A further declaration of an address can add a routing type.
            boolean isNew = spec instanceof AddressSpec
                    ? !active.addresses().contains(spec) && !next.contains(spec)
                    : known.add(keyOf(spec));
            if (isNew && !(spec instanceof ExchangeSpec exchange && isBuiltIn(exchange))) {
                next.add(spec);
            }
        }
        return next.size() == added.specs().size() && !(version == activeVersion && isPending(specs))
                ? this
                : new PartitionDeclarations(version + 1, activeVersion, active, list(next.stream()), removed, failure);
    }

    private static boolean isBuiltIn(ExchangeSpec exchange) {
        return exchange.name().isEmpty() || exchange.name().startsWith("amq.");
    }

    /** Removes resources and their bindings. */
    PartitionDeclarations without(List<?> specs) {
        if (specs.isEmpty()) {
            return this;
        }
        TopologyDeclarations next = list(Stream.concat(removed.specs().stream(), asStored(specs).stream()).distinct());
        Set<Object> deleted = keysOf(next);
        return new PartitionDeclarations(
                version + 1, activeVersion,
                list(active.specs().stream().filter(spec -> !dependsOn(spec, deleted))),
                list(added.specs().stream().filter(spec -> !dependsOn(spec, deleted))),
                next, failure);
    }

    private static boolean dependsOn(Object spec, Set<Object> keys) {
        return keys.contains(keyOf(spec)) || spec instanceof BindingSpec binding
                && (keys.contains("exchange " + binding.source())
                        || keys.contains((binding.toExchange() ? "exchange " : "queue ") + binding.destination()));
    }

    private static Set<Object> keysOf(TopologyDeclarations declarations) {
        return declarations.specs().stream().map(PartitionDeclarations::keyOf)
                .collect(Collectors.toCollection(HashSet::new));
    }

    private static Object keyOf(Object spec) {
        return switch (spec) {
            case AddressSpec address -> "address " + address.name();
            case ExchangeSpec exchange -> "exchange " + exchange.name();
            case QueueSpec queue -> "queue " + queue.name();
            default -> spec;
        };
    }

    /** Gives arguments the types that they have when they are read back, so that equal bindings compare as equal. */
    private List<Object> asStored(List<?> specs) {
        return JSON.readValue(JSON.writeValueAsBytes(list(specs.stream())), TopologyDeclarations.class).specs();
    }

    private TopologyDeclarations list(Stream<?> specs) {
        return TopologyDeclarations.of(active.virtualHost(), specs.toList());
    }
}
