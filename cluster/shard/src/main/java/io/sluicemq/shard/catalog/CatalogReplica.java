package io.sluicemq.shard.catalog;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.PlacementView;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One shard's copy of the catalog. Each shard sends its {@link ShardStatus} to all others, and fetches the catalog from
 * any shard that has a newer revision. Only the catalog shard commits revisions, by storing them.
 *
 * <p>The public methods are thread-safe and do not block. All decisions, listeners and results run on one serial
 * executor. The class has no clock, and no decision depends on a timeout. Results fail with a
 * {@link ShardRequestException}.
 */
public final class CatalogReplica implements PlacementView {

    private static final Logger LOG = LoggerFactory.getLogger(CatalogReplica.class);
    private static final String STATUS = "catalog-status";
    private static final String FETCH = "catalog-fetch";
    private static final String WRITE = "catalog-write";
    private static final byte[] EMPTY = new byte[0];

    /** The shard's storage and broker. It is called on the serial executor. */
    public interface Host {

        /** Returns when the state is durable: on a majority, in a cluster. After an exception, that is unknown. */
        void store(LocalShard state);

        /** Returns what the journal has durably recorded, by virtual host. */
        Map<String, VirtualHostCopy> copies();

        /**
         * Puts a state into effect: deletes {@link LocalShard#deleted}, then creates {@link LocalShard#pending}, from
         * a complete older copy if there is one, and serves only {@link LocalShard#served}. Calls do not overlap, and
         * may skip states.
         */
        CompletableFuture<?> apply(LocalShard state);

        /** See {@link ShardStatus#links}. */
        default Map<String, List<String>> links() {
            return Map.of();
        }

        /** Returns the members whose URLs replace those of the catalog, which may be another site's. */
        default List<ShardList.Shard> siteAddresses() {
            return List.of();
        }

        /** See {@link ShardStatus#uncopied}. */
        default List<String> uncopied(Map<String, VirtualHostCopy> copies) {
            return List.of();
        }

        /** See {@link ShardStatus#promoted}. */
        default boolean isPromoted() {
            return false;
        }

        /** Durably ends {@link #isPromoted}. */
        default void onPlacementsRenewed() {}

        /** Adds the configured settings, users and virtual hosts to the first revision. */
        Catalog initialize(Catalog empty);

        /** Returns the catalog with the edits applied in order. After a lost response, it gets them a second time. */
        Catalog merge(Catalog catalog, List<CatalogEdit> edits);
    }

    record WriteResult(boolean committed, Catalog catalog) {}

    private final ShardNetwork network;
    private final Host host;
    private final Executor executor;
    private final Executor delayed;
    private final String startId;
    private final EditPublisher publisher;
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    /** The connected shards. */
    private final Map<String, Peer> peers = new TreeMap<>();
    private final List<Waiter> waiters = new ArrayList<>();
    /** The targets of the moves that were open at a restart. A restored catalog may have lost their commits. */
    private final Set<String> unheardTargets = new TreeSet<>();
    private volatile LocalShard state;
    private volatile @Nullable LocalShard applied;
    private volatile Map<String, ShardStatus> statuses = Map.of();
    private @Nullable String failure;
    private boolean applying;
    private boolean backingOff;

    /** Whether {@link Host#siteAddresses} have changed the catalog since its revision. */
    private boolean readdressed;

    /**
     * Registers with the network, which must not have started.
     *
     * @param executor runs one task at a time, in order, and never within the call
     * @param delayed runs a task after a pause, on any thread; it paces the repetition of a step that has failed
     * @param startId a random ID
     */
    public CatalogReplica(
            LocalShard stored, ShardNetwork network, Host host, Executor executor, Executor delayed, String startId) {
        this.state = stored.withCopies(host.copies());
        this.network = network;
        this.host = host;
        this.executor = executor;
        this.delayed = delayed;
        this.startId = startId;
        applySiteAddresses();
        this.publisher = new EditPublisher(this, host, delayed);
        for (Placement placement : stored.catalog().placements().values()) {
            if (stored.restarted() && placement.move() instanceof Placement.Move move) {
                unheardTargets.add(move.target());
            }
        }
        network.serve(FETCH, (_, _) -> submit(() -> CatalogJson.encode(state.catalog())));
        network.serve(WRITE,
                (_, body) -> submit(() -> CatalogJson
                        .encode(write(CatalogJson.decode(body, Catalog.class).withAddresses(host.siteAddresses())))));
        network.serve(STATUS, (shard, body) -> submit(() -> {
            ShardStatus status = CatalogJson.decode(body, ShardStatus.class);
            peers.computeIfAbsent(shard, Peer::new).status = status;
            return EMPTY;
        }));
        network.addListener(new ShardNetwork.Listener() {
            @Override
            public void onConnected(String shard) {
                run(() -> peers.computeIfAbsent(shard, Peer::new));
            }

            @Override
            public void onDisconnected(String shard) {
                run(() -> peers.remove(shard));
            }
        });
    }

    private void applySiteAddresses() {
        Catalog local = state.catalog().withAddresses(host.siteAddresses());
        if (!local.members().equals(state.catalog().members())) {
            state = state.withCatalog(local, state.catalogLost());
            readdressed = true;
        }
    }

    /** Applies the stored state. */
    public void start() {
        run(() -> {});
    }

    /** Returns the durable state, which may not be in effect yet. */
    public LocalShard state() {
        return state;
    }

    /** Returns the state that is in effect, or null before the first one is. */
    public @Nullable LocalShard applied() {
        return applied;
    }

    /** Returns the latest status of this shard and of each connected shard, by name. */
    public Map<String, ShardStatus> statuses() {
        return statuses;
    }

    @Override
    public Map<String, Placement> placements() {
        return state.catalog().placements();
    }

    @Override
    public @Nullable String refusal(String virtualHost) {
        if (state.refusal(virtualHost) instanceof String reason) {
            return reason;
        }
        return applied instanceof LocalShard inEffect && inEffect.refusal(virtualHost) == null
                ? null
                : "vhost '" + virtualHost + "' is starting on shard " + state.name();
    }

    /** The listener runs whenever {@link #statuses} changes, which includes every change of the own state. */
    @Override
    public void addListener(Runnable listener) {
        listeners.add(listener);
    }

    /** Returns why the catalog cannot be changed now, or null. */
    public @Nullable String unavailable() {
        LocalShard own = state;
        String shard = own.catalog().shard();
        ShardStatus status = statuses.get(shard);
        if (status == null) {
            return "the catalog on shard " + shard + " is unavailable: " + disconnection(shard);
        }
        if (statuses.values().stream().anyMatch(
                each -> each.catalogLost() && each.stored().generation() >= status.stored().generation())) {
            return "shard " + shard + " has lost revisions of the catalog, because its data directory is empty or"
                    + " restored: run 'sluicemq shard recover'";
        }
        return status.confirmed() && own.joined()
                ? null
                : "the catalog on shard " + shard + " is starting, and has not reached all shards yet";
    }

    private String disconnection(String shard) {
        return Objects.requireNonNullElse(network.unavailable(shard), "connecting");
    }

    /**
     * Changes the catalog, from any shard. The write is conditional on the revision that {@code change} has seen; if
     * that is not the latest, {@code change} runs again. It may throw to refuse, or return its argument to only read.
     *
     * @return the committed catalog, once this shard has stored it. After a failure of the connection or the storage,
     *     the change may or may not be committed.
     */
    public CompletableFuture<Catalog> update(UnaryOperator<Catalog> change) {
        return submit(() -> {
            requireAvailable();
            Catalog proposed = change.apply(state.catalog());
            proposed.placements().keySet().stream().filter(name -> !placements().containsKey(name))
                    .forEach(this::requireDeletionApplied);
            if (state.holdsCatalog()) {
                return CompletableFuture.completedFuture(write(proposed));
            }
            return network.request(state.catalog().shard(), WRITE, CatalogJson.encode(proposed))
                    .handle((body, error) -> submit(() -> {
                        if (error != null) {
                            throw new ShardRequestException(ShardRequestException.reasonOf(error));
                        }
                        WriteResult result = CatalogJson.decode(body, WriteResult.class);
                        receive(result.catalog);
                        return result;
                    }))
                    .thenCompose(result -> result);
        }).thenCompose(result -> result).thenCompose(
                result -> result.committed ? CompletableFuture.completedFuture(result.catalog) : update(change));
    }

    /**
     * Commits edits on this shard alone, whether or not the catalog is available. Completes with false, and commits
     * nothing, if the catalog fails {@code basis} or if this shard cannot edit one of their virtual hosts.
     */
    public CompletableFuture<Boolean> edit(Predicate<Catalog> basis, List<CatalogEdit> edits) {
        return submit(() -> {
            boolean valid = basis.test(state.catalog()) && edits.stream().allMatch(each -> each.virtualHost().isEmpty()
                    || (state.canEdit(each.virtualHost()) && each.appliesTo(state.catalog())));
            if (valid) {
                store(state.withEdits(edits));
            }
            return valid;
        });
    }

    /** Completes when the catalog has this shard's edits, or cannot take them now: see {@link LocalShard#edits}. */
    public CompletableFuture<Void> awaitPublished() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        run(() -> publisher.addWaiter(done));
        return done;
    }

    CompletableFuture<LocalShard> forget(List<CatalogEdit> published) {
        return submit(() -> {
            store(state.withoutEdits(published));
            return state;
        });
    }

    /** Returns why this shard should receive no clients, according to a state that is in effect. */
    public List<NotReadyReason> notReadyReasons(LocalShard inEffect) {
        List<NotReadyReason> own = inEffect.notReadyReasons();
        Set<String> connected = statuses.keySet();
        boolean cutOff = !connected.containsAll(inEffect.catalog().memberNames()) && inEffect.served().isEmpty()
                && inEffect.catalog().placements().values().stream().map(Placement::shard)
                        .noneMatch(shard -> !shard.equals(inEffect.name()) && connected.contains(shard));
        return own.isEmpty() && cutOff ? List.of(NotReadyReason.SHARDS_UNREACHABLE) : own;
    }

    /** Reads {@link Host#copies} and {@link Host#links} again. Call after a change outside {@link Host#apply}. */
    public void onCopiesChanged() {
        run(() -> {});
    }

    /** Stops serving if the members of a disconnected shard show that this one has been removed. */
    public void onMembership(Membership other) {
        run(() -> {
            if (other.hasRemoved(state) && !state.outdated().showsRemoval()) {
                recordOutdated(new OutdatedEvidence(other.revision(), state.outdated().newerCopies()));
            }
        });
    }

    /** The evidence takes effect even if it cannot be stored. */
    private void recordOutdated(OutdatedEvidence evidence) {
        if (!evidence.equals(state.outdated())) {
            state = state.withOutdated(evidence);
            host.store(state);
        }
    }

    /** Replaces the list of a shard that has not joined, and completes with whether it has done so. */
    public CompletableFuture<Boolean> configure(ShardList configured) {
        return submit(() -> {
            applySiteAddresses();
            if (!state.joined()) {
                state = LocalShard.initial(configured).withCopies(state.copies());
            }
            return !state.joined();
        });
    }

    /**
     * Completes when the shards have applied the revision that this shard has now, and have created their new virtual
     * hosts. If some are disconnected or fail, it waits for the others and then fails with the names.
     */
    public CompletableFuture<Void> awaitApplied(Collection<String> shards) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        run(() -> waiters.add(new Waiter(List.copyOf(shards), done)));
        return done;
    }

    /** Starts a new generation on this shard, with the result of {@code rebuild}. */
    CompletableFuture<Catalog> startGeneration(UnaryOperator<Catalog> rebuild) {
        return submit(() -> storeGeneration(rebuild.apply(state.catalog())));
    }

    private Catalog storeGeneration(Catalog next) {
        store(state.withConfirmed(true).withCatalog(revise(next.withShard(state.name()), 1), false));
        unheardTargets.clear();
        return state.catalog();
    }

    private void requireAvailable() {
        if (unavailable() instanceof String reason) {
            throw new ShardRequestException(reason);
        }
    }

    /**
     * A shard that is cut off still serves a deleted virtual host, so a new one would give the name two holders. The
     * catalog does not record the former holders, so every shard must report the deletion.
     */
    private void requireDeletionApplied(String virtualHost) {
        if (!(state.catalog().deletions().get(virtualHost) instanceof Long deletion)) {
            return;
        }
        for (String shard : state.catalog().memberNames()) {
            if (!(statuses.get(shard) instanceof ShardStatus status) || status.applied().number() < deletion) {
                throw new ShardRequestException("cannot create vhost '" + virtualHost + "' again until shard " + shard
                        + " is connected and has applied its deletion; remove a lost shard from shards.members");
            }
        }
    }

    private WriteResult write(Catalog proposed) {
        if (state.catalog().revision().isAfter(proposed.revision())) {
            return new WriteResult(false, state.catalog());
        }
        requireAvailable();
        if (!state.holdsCatalog() || !proposed.revision().equals(state.catalog().revision()) || isBehind()) {
            throw new ShardRequestException("shard " + state.name() + " does not have the latest catalog");
        }
        if (!unheardTargets.isEmpty()) {
            throw new ShardRequestException(
                    "the catalog has restarted during a move, and waits for its target " + unheardTargets);
        }
        // A read is stored too, which a cluster's former leader cannot do.
        store(state.withCatalog(proposed.equals(state.catalog()) ? proposed : revise(proposed, 0), false));
        return new WriteResult(true, state.catalog());
    }

    private Catalog revise(Catalog next, int generations) {
        return next.withRevision(next.revision().next(generations, state.name(), startId));
    }

    private void receive(Catalog other) {
        if (other.revision().isAfter(state.catalog().revision())
                && (!state.joined() || other.id().equals(state.catalog().id()))) {
            boolean lost = other.shard().equals(state.name()) && other.revision().author().equals(state.name());
            CatalogRevision own = state.catalog().revision();
            if (other.revision().generation() == own.generation()) {
                lost |= other.revision().divergesFrom(own) || (state.catalogLost() && !state.holdsCatalog());
            }
            store(state.withCatalog(other.withAddresses(host.siteAddresses()), lost));
        }
    }

    private void store(LocalShard next) {
        // An unconfirmed shard may receive a generation from before its promotion.
        boolean renews = host.isPromoted() && next.confirmed()
                && next.catalog().revision().generation() > state.catalog().revision().generation();
        host.store(next);
        state = next;
        if (renews) {
            host.onPlacementsRenewed();
        }
    }

    void run(Runnable task) {
        executor.execute(() -> {
            state = state.withCopies(host.copies());
            attempt(task);
            advance();
        });
    }

    private <T> CompletableFuture<T> submit(Supplier<T> task) {
        CompletableFuture<T> result = new CompletableFuture<>();
        run(() -> {
            try {
                result.complete(task.get());
            } catch (RuntimeException e) {
                result.completeExceptionally(e);
            }
        });
        return result;
    }

    private void attempt(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            backOff(e);
        }
    }

    private void backOff(Throwable error) {
        LOG.debug("A step of the catalog failed", error);
        failure = ShardRequestException.reasonOf(error);
        if (!backingOff) {
            backingOff = true;
            delayed.execute(() -> run(() -> backingOff = false));
        }
    }

    /** Takes every step that the current state allows. It runs after each event. */
    private void advance() {
        attempt(() -> recordOutdated(state.outdated().withCopiesOf(collectStatuses().values(), state)));
        if (!backingOff) {
            attempt(() -> {
                fetchIfBehind();
                confirm();
                renewAfterPromotion();
                recordCreated();
                apply();
            });
        }
        Map<String, ShardStatus> all = collectStatuses();
        if (!isBehind()) {
            unheardTargets.removeIf(shard -> all.containsKey(shard) || !state.holdsCatalog());
        }
        peers.values().forEach(peer -> peer.send(requireNonNull(all.get(state.name()))));
        if (!all.equals(statuses)) {
            statuses = all;
            listeners.forEach(Runnable::run);
        }
        publisher.advance();
        waiters.removeIf(Waiter::finish);
    }

    private Map<String, ShardStatus> collectStatuses() {
        Map<String, ShardStatus> all = new TreeMap<>();
        peers.forEach((name, peer) -> all.compute(name, (_, _) -> peer.status()));
        all.put(state.name(), new ShardStatus(state.catalog().id(), state.catalog().revision(),
                applied instanceof LocalShard inEffect && inEffect.confirmed()
                        ? inEffect.catalog().revision()
                        : CatalogRevision.NONE,
                state.confirmed(), state.restarted(), state.catalogLost(), state.copies(), host.links(),
                host.uncopied(state.copies()), host.isPromoted(), failure));
        return Collections.unmodifiableMap(all);
    }

    boolean isBehind() {
        return peers.values().stream().anyMatch(Peer::isAhead);
    }

    private void fetchIfBehind() {
        peers.values().stream().filter(Peer::isAhead).forEach(Peer::fetch);
    }

    /**
     * An empty or restored directory cannot know what it has lost. It has the latest catalog once it has that of the
     * catalog shard, or the newest of all shards. If no shard has one, the catalog shard creates it.
     */
    private void confirm() {
        if (state.confirmed() || isBehind() || state.outdated().showsRemoval()) {
            return;
        }
        Map<String, ShardStatus> all = collectStatuses();
        boolean metAll = all.keySet().containsAll(state.catalog().memberNames());
        if (state.joined()) {
            if (metAll || (state.restarted() && hasWitness(all))
                    || (all.get(state.catalog().shard()) instanceof ShardStatus status && status.confirmed())) {
                store(state.withConfirmed(true));
            }
        } else if (metAll && state.holdsCatalog()) {
            Catalog first = state.catalog();
            for (String existing : state.copies().keySet()) {
                first = first.place(existing, state.name(), _ -> true);
            }
            store(state.withCatalog(revise(host.initialize(first), 0), false).withConfirmed(true));
        }
    }

    /**
     * A restarted directory may be a restored snapshot. All shards store the intent of a move before its copy begins, so any
     * directory that was not restored too reveals that. A shard that is serving has passed this test itself.
     */
    private boolean hasWitness(Map<String, ShardStatus> all) {
        List<String> restarted = all.entrySet().stream().filter(each -> each.getValue().restarted())
                .map(Map.Entry::getKey).filter(state.catalog().memberNames()::contains).toList();
        return all.values().stream().anyMatch(ShardStatus::confirmed) || (restarted.size() > 1
                && (restarted.contains(state.catalog().shard())
                        || 2 * restarted.size() > state.catalog().members().size()));
    }

    /** The standbys of the shards have different recovery points, so the placements may not match their copies. */
    private void renewAfterPromotion() {
        Map<String, ShardStatus> all = collectStatuses();
        if (state.holdsCatalog() && all.values().stream().anyMatch(ShardStatus::promoted)
                && all.keySet().containsAll(state.catalog().memberNames()) && all.values().stream()
                        .allMatch(each -> each.confirmed() && each.stored().equals(state.catalog().revision()))) {
            statuses = all;
            storeGeneration(new CatalogOperations(this).rebuildPlacements(state.catalog()));
        }
    }

    /** A shard serves a new virtual host only after this revision, so no directory ever creates it a second time. */
    private void recordCreated() {
        if (!state.holdsCatalog() || !state.confirmed() || state.catalogLost() || isBehind()) {
            return;
        }
        Map<String, ShardStatus> all = collectStatuses();
        long joined = all.values().stream().filter(each -> !each.catalogId().isEmpty()).count();
        if (state.catalog().revision().number() == 1 && joined < Math.min(2, state.catalog().members().size())) {
            return; // without a second copy, a lost catalog would be mistaken for a first start
        }
        Catalog next = state.catalog();
        for (Map.Entry<String, Placement> each : placements().entrySet()) {
            Placement placement = each.getValue();
            if (placement.pending() && all.get(placement.shard()) instanceof ShardStatus status
                    && status.holds(each.getKey(), placement)) {
                next = next.withPlacement(each.getKey(), placement.asCreated());
            }
        }
        if (!next.equals(state.catalog()) || (readdressed && unheardTargets.isEmpty())) {
            store(state.withCatalog(revise(next, 0), false));
            readdressed = false;
        }
    }

    private void apply() {
        LocalShard next = state;
        if (applying) {
            return;
        }
        if (next.equals(applied)) {
            failure = isBehind() ? failure : null;
            return;
        }
        var _ = host.apply(next).whenComplete((_, error) -> run(() -> {
            applying = false;
            if (error != null) {
                backOff(error);
                return;
            }
            applied = next;
            failure = null;
            listeners.forEach(Runnable::run);
        }));
        applying = true;
    }

    /** One connection to another shard. At most one status and one fetch are in flight. */
    private final class Peer {

        private final String name;
        private @Nullable ShardStatus status;
        private @Nullable ShardStatus sent;
        private boolean sending;
        private boolean fetching;

        Peer(String name) {
            this.name = name;
        }

        /** Ignores a shard that has joined another catalog since the connection was verified. */
        @Nullable
        ShardStatus status() {
            return status == null || !state.joined() || status.catalogId().isEmpty()
                    || status.catalogId().equals(state.catalog().id()) ? status : null;
        }

        boolean isAhead() {
            return status() instanceof ShardStatus known && known.stored().isAfter(state.catalog().revision());
        }

        void send(ShardStatus own) {
            if (!sending && !own.equals(sent)) {
                sending = true;
                request(STATUS, CatalogJson.encode(own), () -> sending = false, _ -> sent = own);
            }
        }

        void fetch() {
            if (!fetching) {
                fetching = true;
                request(FETCH, EMPTY, () -> fetching = false, body -> receive(CatalogJson.decode(body, Catalog.class)));
            }
        }

        private void request(String service, byte[] body, Runnable onEnded, Consumer<byte[]> onResponse) {
            var _ = network.request(name, service, body).whenComplete((response, error) -> {
                if (error != null) {
                    LOG.debug("Repeating the request {} to shard {}", service, name, error);
                    delayed.execute(() -> run(onEnded));
                } else {
                    run(() -> {
                        onEnded.run();
                        onResponse.accept(response);
                    });
                }
            });
        }
    }

    /** A caller of {@link #awaitApplied}. */
    private final class Waiter {

        private final List<String> shards;
        private final CompletableFuture<Void> done;
        private CatalogRevision revision = state.catalog().revision();
        private boolean creating;

        Waiter(List<String> shards, CompletableFuture<Void> done) {
            this.shards = shards;
            this.done = done;
        }

        /** Returns whether the wait has ended. */
        boolean finish() {
            if (creating) {
                revision = state.catalog().revision(); // a later revision records the creation
            }
            creating = false;
            boolean waiting = false;
            List<String> lacking = new ArrayList<>();
            for (String shard : shards) {
                ShardStatus status = statuses.get(shard);
                boolean pending = placements().values().stream().anyMatch(each -> each.isPendingOn(shard));
                if (status != null && !pending && !revision.isAfter(status.applied())) {
                    continue;
                }
                String reason = status == null ? network.unavailable(shard) : status.failure();
                if (reason == null && pending) {
                    reason = unavailable();
                }
                if (reason != null) {
                    lacking.add("shard " + shard + " (" + reason + ")");
                } else {
                    waiting = true;
                    creating |= pending;
                }
            }
            if (!waiting && lacking.isEmpty()) {
                done.complete(null);
            } else if (!waiting) {
                done.completeExceptionally(new ShardRequestException(
                        "the change is committed, but is not in effect yet on " + String.join(" and ", lacking)));
            }
            return done.isDone();
        }
    }
}
