package io.sluicemq.shard.partition;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.sluicemq.api.admin.PartitionStore;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.admin.TopologyDeclarations.Rejection;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogJson;
import io.sluicemq.shard.catalog.CatalogReplica;
import io.sluicemq.shard.catalog.LocalShard;
import io.sluicemq.shard.catalog.ShardStatus;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this shard's part of the partitioned virtual hosts. A change of their declarations takes two revisions of the
 * catalog: the first records it, and the second makes it visible after every partition has applied it.
 *
 * <p>The public methods are thread-safe and do not block. The state belongs to one serial executor.
 */
public final class PartitionedHosts {

    private static final Logger LOG = LoggerFactory.getLogger(PartitionedHosts.class);

    private static final String APPLY = "partition-apply";
    private static final String RESOURCES = "partition-resources";
    private static final String OBSTACLES = "partition-obstacles";

    private final CatalogReplica catalog;
    private final PartitionStore store;
    private final VirtualHostStore copies;
    private final Executor executor;
    private final PartitionRequests requests;
    private final PartitionDrain drain;
    private final Map<String, LocalPartition> partitions = new TreeMap<>();

    /** The virtual hosts whose changes this shard is completing, and whether an event has occurred meanwhile. */
    private final Map<String, Boolean> completing = new HashMap<>();

    /**
     * Registers with the network, which must not have started.
     *
     * @param executor runs one task at a time, in order, and never within the call
     * @param delayed runs a task after a pause, on any thread; it paces the inspections of a draining partition
     */
    public PartitionedHosts(CatalogReplica catalog, ShardNetwork network, PartitionStore store, VirtualHostStore copies,
            Executor executor, Executor delayed) {
        this.catalog = catalog;
        this.store = store;
        this.copies = copies;
        this.executor = executor;
        this.requests = new PartitionRequests(network, executor);
        this.drain = new PartitionDrain(catalog, store, copies, requests, executor, delayed);
        requests.serve(APPLY, (_, name) -> served(name).applyChanges()
                .thenApply(outcome -> new String(CatalogJson.encode(outcome), StandardCharsets.UTF_8)));
        requests.serve(RESOURCES, (_, name) -> completedFuture(PartitionDeclarations.encode(store.resources(name))));
        requests.serve(OBSTACLES, (_, _) -> completedFuture(drain.obstacles().collect(Collectors.joining("\n"))));
        catalog.addListener(() -> executor.execute(() -> catalog.placements().keySet().forEach(this::resume)));
    }

    /** Returns the shards of each partitioned virtual host that a shard serves. */
    public static Map<String, List<String>> servedBy(LocalShard shard) {
        return shard.catalog().placements().entrySet().stream()
                .filter(each -> each.getValue().partitioned() && shard.refusal(each.getKey()) == null)
                .collect(Collectors.toMap(Map.Entry::getKey, each -> each.getValue().shards()));
    }

    /** Applies the latest catalog to the copies that exist. A partition must not be served before the completion. */
    public CompletableFuture<?> apply() {
        return requests.submit(() -> {
            Map<String, LocalPartition> before = new HashMap<>(partitions);
            partitions.clear();
            copies.copies().forEach((name, copy) -> {
                if (catalog.placements().get(name) instanceof Placement placement && placement.partitioned()
                        && placement.refersTo(copy)) {
                    partitions.put(name, before.get(name) instanceof LocalPartition known
                            && known.epoch == placement.epoch()
                                    ? known
                                    : new LocalPartition(name, placement.epoch(), catalog, store, this::change,
                                            executor));
                }
            });
            partitions.values().forEach(drain::update);
            return CompletableFuture.allOf(
                    partitions.values().stream().map(LocalPartition::update).toArray(CompletableFuture<?>[]::new));
        });
    }

    /** Completes with what keeps the partitions of a draining shard from being removed, one phrase each. */
    public CompletableFuture<List<String>> drainObstacles(String shard) {
        return requests.send(shard, OBSTACLES, "").thenApply(text -> text.lines().toList());
    }

    private LocalPartition served(String name) {
        String refusal = catalog.refusal(name);
        if (refusal == null && partitions.get(name) instanceof LocalPartition partition) {
            return partition;
        }
        throw new ShardRequestException(refusal != null ? refusal : "vhost '" + name + "' is not partitioned");
    }

    /**
     * Returns the catalog with the valid ones of a partitioned virtual host's declarations.
     *
     * @param rejections receives the others
     */
    public Catalog withDeclarations(Catalog latest, TopologyDeclarations added, List<Rejection> rejections) {
        String name = added.virtualHost();
        boolean unserved = placementOf(latest, name).pending().containsAll(placementOf(latest, name).shards());
        return edit(latest, name, declared -> {
            // A binding of a rejected resource is itself rejected only once that resource is left out.
            Set<Object> valid = new LinkedHashSet<>(added.specs());
            for (boolean again = !valid.isEmpty(); again;) {
                again = rejections.addAll(store.check(declared.wanted(List.copyOf(valid))).stream()
                        .filter(each -> valid.remove(each.spec()))
                        .toList());
            }
            PartitionDeclarations next = declared.with(List.copyOf(valid));
            return unserved ? next.completed(List.of()) : next;
        });
    }

    /** See {@link PartitionStore.DeclarationWriter#change}. This shard need not have a partition. */
    public CompletableFuture<List<Rejection>> change(TopologyDeclarations added, TopologyDeclarations removed) {
        String name = added.virtualHost();
        List<Rejection> rejections = new ArrayList<>();
        return catalog.update(latest -> {
            rejections.clear();
            return withDeclarations(edit(latest, name, declared -> declared.without(removed.specs())), added,
                    rejections);
        }).thenComposeAsync(committed -> complete(name, declarationsOf(committed, name).version()), executor)
                .thenApply(_ -> {
                    PartitionDeclarations now = declarationsOf(catalog.state().catalog(), name);
                    List<Object> changed = new ArrayList<>(added.specs());
                    rejections.forEach(each -> changed.remove(each.spec()));
                    changed.addAll(removed.specs());
                    if (!now.failure().isEmpty() && now.isPending(changed)) {
                        throw new ShardRequestException("the change is committed, but was rejected by " + now.failure()
                                + "; remove the cause and repeat the change, or delete the resource");
                    }
                    return rejections;
                });
    }

    /**
     * Reads the resources of all connected partitions. The result adds them to a recovered catalog, whose lost revisions
     * may have declared them; a new or restored partition would otherwise discard their messages.
     */
    public CompletableFuture<UnaryOperator<Catalog>> recoverDeclarations() {
        Map<String, ShardStatus> statuses = catalog.statuses();
        List<CompletableFuture<Map.Entry<String, TopologyDeclarations>>> reads = new ArrayList<>();
        statuses.forEach((shard, status) -> status.copies().forEach((name, copy) -> {
            if (catalog.placements().get(name) instanceof Placement placement && placement.partitioned()
                    && placement.refersTo(copy)
                    || statuses.values().stream().filter(each -> copy.equals(each.copies().get(name))).count() > 1) {
                reads.add(requests.send(shard, RESOURCES, name)
                        .thenApply(text -> Map.entry(shard, PartitionDeclarations.decode(text))));
            }
        }));
        return PartitionRequests.all(reads).thenApply(found -> recovered -> {
            Catalog next = recovered;
            for (Map.Entry<String, TopologyDeclarations> each : found) {
                String name = each.getValue().virtualHost();
                if (next.placements().get(name) instanceof Placement placement && placement.partitioned()
                        && placement.shards().contains(each.getKey())) {
                    next = edit(next, name, declared -> declared.with(declared.unknown(each.getValue().specs())));
                }
            }
            return next;
        });
    }

    /** Completes the pending declarations of each virtual host whose partitions are all available. */
    public CompletableFuture<?> completeAll() {
        return requests.submit(() -> PartitionRequests.all(catalog.placements().entrySet().stream()
                .filter(each -> each.getValue().partitioned() && each.getValue().shards().stream()
                        .allMatch(shard -> catalog.statuses().get(shard) instanceof ShardStatus status
                                && status.holds(each.getKey(), each.getValue())))
                .map(each -> complete(each.getKey(),
                        PartitionDeclarations.of(each.getKey(), each.getValue()).version()))
                .toList()));
    }

    /** Returns the visible and the pending declarations of a partitioned virtual host. */
    public static TopologyDeclarations declared(Catalog source, String name) {
        return declarationsOf(source, name).wanted(List.of());
    }

    /** Completes when a version of the declarations is visible on every partition. */
    private CompletableFuture<Void> complete(String name, long version) {
        Placement placement = placementOf(catalog.state().catalog(), name);
        PartitionDeclarations declared = PartitionDeclarations.of(name, placement);
        CompletableFuture<Void> known = catalog.awaitApplied(placement.shards());
        if (declared.activeVersion() >= version) {
            return known;
        }
        return known
                .thenCompose(_ -> requests.sendAll(placement.shards(), APPLY, name).exceptionally(error -> {
                    throw new ShardRequestException(
                            "the change is committed, but is not in effect yet on "
                                    + ShardRequestException.reasonOf(error));
                }))
                .thenApply(responses -> responses.stream().map(each -> CatalogJson.decode(
                        each.getBytes(StandardCharsets.UTF_8), PartitionDeclarations.Outcome.class)).toList())
                .thenCompose(applied -> catalog.update(latest -> edit(latest, name, now -> {
                    Placement current = placementOf(latest, name);
                    boolean everywhere = current.epoch() == placement.epoch()
                            && placement.shards().containsAll(current.shards())
                            && applied.stream().allMatch(each -> each.version() == now.version());
                    return everywhere && now.activeVersion() < now.version() ? now.completed(applied) : now;
                })))
                .thenComposeAsync(_ -> complete(name, Math.min(version, declared.version())), executor);
    }

    /** The catalog shard completes the changes that their authors could not, whenever the state of a shard changes. */
    private void resume(String name) {
        LocalShard shard = catalog.state();
        if (!shard.holdsCatalog() || completing.replace(name, true) != null
                || !(shard.catalog().placements().get(name) instanceof Placement placement
                        && placement.partitioned())) {
            return;
        }
        PartitionDeclarations declared = PartitionDeclarations.of(name, placement);
        if (declared.activeVersion() < declared.version()) {
            completing.put(name, false);
            var _ = requests.submit(() -> complete(name, declared.version())).whenCompleteAsync((_, error) -> {
                if (error != null) {
                    LOG.debug("The declarations of vhost '{}' stay pending", name, error);
                }
                if (Boolean.TRUE.equals(completing.remove(name))) {
                    resume(name);
                }
            }, executor);
        }
    }

    private static Catalog edit(Catalog latest, String name, UnaryOperator<PartitionDeclarations> change) {
        PartitionDeclarations before = declarationsOf(latest, name);
        PartitionDeclarations after = change.apply(before);
        return after.equals(before)
                ? latest
                : latest.withPlacement(name, placementOf(latest, name).withDeclarations(after.text()));
    }

    private static PartitionDeclarations declarationsOf(Catalog source, String name) {
        return PartitionDeclarations.of(name, placementOf(source, name));
    }

    private static Placement placementOf(Catalog source, String name) {
        if (source.placements().get(name) instanceof Placement placement && placement.partitioned()) {
            return placement;
        }
        throw new ShardRequestException("there is no partitioned vhost '" + name + "'");
    }
}
