package io.sluicemq.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.link.LinkTlsConfig;
import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.api.shard.MoveAdmin;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.PlacementView;
import io.sluicemq.api.shard.ShardAdmin;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.api.shard.ShardUnavailableException;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.shard.catalog.CatalogJson;
import io.sluicemq.shard.catalog.CatalogOperations;
import io.sluicemq.shard.catalog.CatalogReplica;
import io.sluicemq.shard.catalog.LocalShard;
import io.sluicemq.shard.catalog.Membership;
import io.sluicemq.shard.catalog.ShardStatus;
import io.sluicemq.shard.control.ShardMesh;
import io.sluicemq.shard.move.MoveCoordinator;
import io.sluicemq.shard.move.MoveOperations;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives the catalog its connections and its thread, and offers its operations as blocking calls. Thread-safe. */
public final class ShardNode implements ShardAdmin, ShardMesh.Verifier {

    private static final Logger LOG = LoggerFactory.getLogger(ShardNode.class);
    /** Longer than the detection of a silent shard, and shorter than the timeout of an HTTP request. */
    private static final int TIMEOUT_SECONDS = 20;
    private static final int MAX_LISTED = 10;
    /** Bound during {@link #change}. */
    private static final ScopedValue<Boolean> IN_CHANGE = ScopedValue.newInstance();

    private final ExecutorService executor = serialExecutor("sluicemq-catalog");
    private final ShardMesh network;
    private final CatalogReplica catalog;
    private volatile @Nullable MoveAdmin moves;
    /** Used only on the executor, as is the next field. */
    private List<String> loggedProblems = List.of();
    private ShardList list;

    public ShardNode(
            LocalShard stored, CatalogReplica.Host host, Loop home, OutboundConnector connector, String secret,
            LinkTlsConfig tls) {
        list = stored.list();
        network = new ShardMesh(home, connector, list, secret, tls, this);
        catalog = new CatalogReplica(stored, network, host, executor,
                CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run), UUID.randomUUID().toString());
        catalog.addListener(this::logChanges);
    }

    /** Returns one thread that discards the tasks that arrive after its shutdown. */
    public static ExecutorService serialExecutor(String name) {
        return new ThreadPoolExecutor(1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(),
                Thread.ofPlatform().daemon().name(name).factory(), new ThreadPoolExecutor.DiscardPolicy());
    }

    /** Takes part in moves and drains. Call before {@link #start}. */
    public void enableMoves(VirtualHostStore store) {
        Executor delayed = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);
        moves = new MoveOperations(new MoveCoordinator(catalog, network, store, executor, delayed));
    }

    @Override
    public MoveAdmin moves() {
        return requireNonNull(moves);
    }

    public ShardMesh network() {
        return network;
    }

    public CatalogReplica catalog() {
        return catalog;
    }

    /** Returns when the stored state is in effect, or has failed to take effect; {@link #problems} then says why. */
    public void start() {
        CompletableFuture<Boolean> attempted = new CompletableFuture<>();
        catalog.addListener(() -> {
            if (catalog.applied() != null || ownFailure() != null) {
                attempted.complete(true);
            }
        });
        catalog.start();
        attempted.join(); // each step of the host has a timeout
        network.start();
    }

    public void stop() {
        network.stop();
        executor.shutdown();
    }

    @Override
    public byte[] hello() {
        return CatalogJson.encode(ShardHello.of(catalog.state()));
    }

    @Override
    public CompletableFuture<?> verify(String shard, byte[] hello) {
        return ShardHello.of(catalog.state())
                .conflictWith(CatalogJson.decode(hello, ShardHello.class)) instanceof String conflict
                        ? CompletableFuture.failedFuture(new ShardRequestException(conflict))
                        : CompletableFuture.completedFuture(shard);
    }

    @Override
    public boolean hasJoined() {
        return catalog.state().joined();
    }

    @Override
    public byte[] membership() {
        return CatalogJson.encode(Membership.of(catalog.state().catalog()));
    }

    @Override
    public void onMembership(byte[] membership) {
        catalog.onMembership(CatalogJson.decode(membership, Membership.class));
    }

    private void logChanges() {
        ShardList next = catalog.state().list();
        if (!next.equals(list)) {
            list = next;
            LogEvent.SHARD_LIST_CHANGED.log(LOG, "The shards are now {}; the catalog is on shard {}",
                    ShardHello.describe(next), next.catalog());
        }
        List<String> problems = problems();
        problems.stream().filter(each -> !loggedProblems.contains(each))
                .forEach(each -> LogEvent.SHARD_PROBLEM.log(LOG, "Shard problem: {}", each));
        loggedProblems = problems;
    }

    @Override
    public PlacementView view() {
        return catalog;
    }

    private @Nullable String ownFailure() {
        return catalog.statuses().get(catalog.state().name()) instanceof ShardStatus own ? own.failure() : null;
    }

    @Override
    public List<String> problems() {
        LocalShard own = catalog.state();
        List<String> all = new ArrayList<>();
        if (ownFailure() instanceof String failure) {
            all.add("shard " + own.name() + " cannot apply the catalog: " + failure);
        }
        if (own.refusal() instanceof String refusal) {
            all.add(refusal);
            return all;
        }
        if (own.catalogLost() && catalog.unavailable() instanceof String lost) {
            all.add(lost);
        }
        own.missing().forEach(name -> all.add(requireNonNull(own.refusal(name))));
        own.stale().forEach(name -> all.add("shard " + own.name() + " keeps an unused copy of vhost '" + name + "': "
                + remedyForUnused(own, name)));
        addMissingLinks(own, all);
        addKeptCopies(own, all);
        return all.size() <= MAX_LISTED
                ? all
                : Stream.concat(all.stream().limit(MAX_LISTED), Stream.of((all.size() - MAX_LISTED) + " more"))
                        .toList();
    }

    private static String remedyForUnused(LocalShard own, String name) {
        return own.catalog().placements().containsKey(name)
                ? "'sluicemq shard accept " + own.name() + "' deletes it"
                : "'sluicemq shard recover' adds it to the catalog";
    }

    private void addKeptCopies(LocalShard own, List<String> problems) {
        Map<String, ShardStatus> statuses = catalog.statuses();
        statuses.forEach((shard, holder) -> holder.uncopied().forEach(name -> {
            if (own.catalog().placements().get(name) instanceof Placement placement && placement.shard().equals(shard)
                    && statuses.get(own.name()) instanceof ShardStatus status && status.keepsMoved(name, placement)) {
                problems.add(
                        "shard " + own.name() + " keeps its copy of vhost '" + name + "' until the standby of shard "
                                + shard + " has one");
            }
        }));
    }

    private void addMissingLinks(LocalShard own, List<String> problems) {
        Map<String, ShardStatus> statuses = catalog.statuses();
        if (statuses.get(own.name()) instanceof ShardStatus status) {
            status.links().forEach((name, links) -> {
                if (own.catalog().placements().get(name) instanceof Placement placement
                        && !placement.shard().equals(own.name())
                        && statuses.get(placement.shard()) instanceof ShardStatus holder
                        && !holder.links().getOrDefault(name, List.of()).containsAll(links)) {
                    problems.add("the links " + links + " of vhost '" + name + "' do not all run: add them to the"
                            + " configuration of shard " + placement.shard() + ", which holds it");
                }
            });
        }
    }

    /** @throws ShardUnavailableException unless the catalog accepts changes */
    public void requireAvailable() {
        if (catalog.unavailable() instanceof String reason) {
            throw new ShardUnavailableException(reason, null);
        }
    }

    /** Waits for an operation on the catalog, and throws as {@link ShardAdmin} describes. */
    public <T> T await(CompletableFuture<T> operation) {
        try {
            return operation.orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
        } catch (CompletionException e) {
            throw switch (e.getCause()) {
                case TimeoutException _ -> new ShardUnavailableException("the catalog did not answer within "
                        + TIMEOUT_SECONDS + " s; the outcome of the change is unknown", e);
                case ShardRequestException refusal -> catalog.unavailable() == null
                        && network.unavailable(catalog.state().catalog().shard()) == null
                                ? new IllegalStateException(refusal.getMessage(), e)
                                : new ShardUnavailableException(requireNonNull(refusal.getMessage()), e);
                case RuntimeException other -> other;
                case null, default -> e;
            };
        }
    }

    @Override
    public <T> T change(@Nullable String virtualHost, Supplier<T> changes) {
        Placement before = virtualHost == null ? null : catalog.placements().get(virtualHost);
        T result = ScopedValue.where(IN_CHANGE, true).call(changes::get);
        awaitApplied(shard -> virtualHost == null || isConnected(shard) || (before != null && before.involves(shard))
                || (catalog.placements().get(virtualHost) instanceof Placement after && after.involves(shard)));
        return result;
    }

    /** Waits until the other shards have applied a change, unless it is one step of a {@link #change}. */
    public void awaitOtherShards() {
        if (!IN_CHANGE.isBound()) {
            awaitApplied(shard -> !shard.equals(catalog.state().name()));
        }
    }

    private boolean isConnected(String shard) {
        return network.unavailable(shard) == null;
    }

    private void awaitApplied(Predicate<String> concerned) {
        List<String> shards = catalog.state().catalog().memberNames().stream().filter(concerned).toList();
        try {
            catalog.awaitApplied(shards).orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof ShardRequestException lacking) {
                throw new ShardUnavailableException(requireNonNull(lacking.getMessage()), e);
            }
            throw new ShardUnavailableException("the change is committed, but is not in effect after "
                    + TIMEOUT_SECONDS + " s on the shards " + shards.stream()
                            .filter(each -> !(catalog.statuses().get(each) instanceof ShardStatus status
                                    && status.applied().equals(catalog.state().catalog().revision())))
                            .toList(),
                    e);
        }
    }

    @Override
    public void transferCatalog(String shard) {
        await(new CatalogOperations(catalog).transfer(shard));
        awaitApplied(each -> each.equals(shard) || isConnected(each));
    }

    @Override
    public void accept(String shard) {
        await(new CatalogOperations(catalog).accept(shard));
        awaitApplied(each -> each.equals(shard) || isConnected(each));
    }

    @Override
    public void recoverCatalog(boolean force) {
        await(new CatalogOperations(catalog).recover(force));
        awaitApplied(this::isConnected);
    }

    /** Applies the list of a reloaded file, and adds the outcome to {@code applied}. */
    public void reloadMembers(ShardList configured, List<String> applied) {
        LocalShard before = catalog.state();
        if (await(catalog.configure(configured))) {
            if (!before.list().equals(configured)) {
                await(network.setList(configured));
                configured.peers().forEach(each -> network.disconnect(each.name(), "the list of shards has changed"));
                applied.add("shards.members");
            }
        } else if (differs(configured) && before.holdsCatalog()) {
            await(catalog.update(current -> current.withMembers(configured.shards())));
            awaitApplied(each -> before.catalog().memberNames().contains(each) && isConnected(each));
            applied.add("shards.members");
        } else if (differs(configured)) {
            applied.add("shards.members (not applied: reload the catalog shard, " + before.catalog().shard() + ")");
        } else if (!addresses(before.list()).equals(addresses(configured))) {
            applied.add("shards.members");
        }
    }

    private boolean differs(ShardList configured) {
        return !addresses(configured).equals(addresses(catalog.state().list()));
    }

    private static Set<?> addresses(ShardList list) {
        return list.shards().stream().map(each -> List.of(each.name(), each.urls(), each.clientUrls()))
                .collect(Collectors.toSet());
    }

    public void warnIfDifferent(ShardList configured) {
        if (differs(configured)) {
            LogEvent.SHARD_LIST_DIFFERS.log(LOG, "Using the stored list of shards ({}); the configuration has ({})",
                    ShardHello.describe(catalog.state().list()), ShardHello.describe(configured));
        }
    }
}
