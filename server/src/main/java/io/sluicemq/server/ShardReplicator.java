package io.sluicemq.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.base.LogEvent;
import io.sluicemq.server.config.stored.ShardDefinitions;
import io.sluicemq.server.config.stored.ShardDefinitions.Revision;
import io.sluicemq.server.config.stored.ShardState;
import io.sluicemq.shard.control.ShardMesh;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@link ShardState} of this shard, verifies the shards that connect, and sends the owner's changes to them.
 * Thread-safe. The order of locks is {@link SharedSettings}, the users, and then this object.
 */
final class ShardReplicator implements ShardMesh.Verifier, ShardNetwork.Listener {

    private static final Logger LOG = LoggerFactory.getLogger(ShardReplicator.class);
    private static final String SERVICE = "shared-settings";

    /** Shorter than the timeouts of the callers, so that they succeed although one shard hangs. */
    private static final int PUSH_TIMEOUT_SECONDS = 15;

    private final BrokerRuntime runtime;
    private final SharedSettings settings;
    private final EngineRuntime engine;
    private @Nullable ShardMesh network;
    private volatile ShardState state;
    private volatile byte[] encoded = new byte[0];
    private volatile CompletableFuture<Void> listApplied = CompletableFuture.completedFuture(null);
    private boolean stopped;

    ShardReplicator(BrokerRuntime runtime, EngineRuntime engine, ShardList configured) {
        this.runtime = runtime;
        this.settings = runtime.settings();
        this.engine = engine;
        ShardState stored = settings.documents().readShardState(configured).started();
        this.state = stored.joined() ? stored : configure(stored, configured);
    }

    /** Returns the state of a shard that has not joined, with the list of its file and its own settings. */
    private ShardState configure(ShardState alone, ShardList configured) {
        return alone.configured(configured, settings.sharedText(), runtime.users().storedText().orElse(""));
    }

    /** Stores this start, and completes a change that the last stop may have interrupted. */
    void start(ShardMesh mesh) {
        network = mesh;
        settings.adopt(state.definitions(), true, () -> update(UnaryOperator.identity()));
        mesh.addListener(this);
        mesh.serve(SERVICE, (_, body) -> blocking(() -> {
            receive(ShardState.parse(body));
            return new byte[0];
        }));
    }

    /** No later task may write to the data directory. */
    synchronized void stop() {
        stopped = true;
    }

    ShardState state() {
        return state;
    }

    /** Runs a task that must not block an event loop. */
    static <T> CompletableFuture<T> blocking(Supplier<T> task) {
        return CompletableFuture.supplyAsync(task, Thread.ofPlatform().daemon().name("sluicemq-shards")::start);
    }

    @Override
    public byte[] hello() {
        return encoded;
    }

    @Override
    public CompletableFuture<?> verify(String shard, byte[] hello) {
        return blocking(() -> {
            ShardState other = ShardState.parse(hello);
            meet(other, true);
            return other;
        });
    }

    private void receive(ShardState other) {
        if (state.isBehind(other.definitions())) {
            meet(other, false);
        }
    }

    private void meet(ShardState other, boolean verify) {
        synchronized (settings) {
            synchronized (runtime.users()) {
                if (verify && state.conflictWith(other).orElse(null) instanceof String conflict) {
                    throw new ShardRequestException(conflict);
                }
                if (state.isBehind(other.definitions())) {
                    settings.adopt(other.definitions(), state.joined(), () -> update(own -> own.meet(other)));
                } else if (!state.meet(other).equals(state)) {
                    update(own -> own.meet(other));
                }
            }
        }
    }

    /** Covers a change that was made during the verification. */
    @Override
    public void onConnected(String shard) {
        if (state.list().isOwner()) {
            var _ = push(shard);
        }
    }

    /** Applies a reloaded list if this shard has not joined yet, and returns whether it has done so. */
    boolean configureIfAlone(ShardList configured) {
        synchronized (settings) {
            if (state.joined()) {
                return false;
            }
            update(own -> configure(own, configured));
        }
        awaitShards();
        return true;
    }

    /** @throws ClusterUnavailableException unless this shard is the owner */
    void requireOwner() {
        String owner = state.list().owner();
        if (!state.list().isOwner()) {
            throw new ClusterUnavailableException("only the owner, shard " + owner + ", can make this change"
                    + (network().unavailable(owner) instanceof String why ? ", and it is unavailable: " + why : ""),
                    null);
        }
    }

    /** Stores a change at the owner. The caller then calls {@link #awaitShards}. */
    void change(UnaryOperator<ShardDefinitions> change) {
        update(own -> {
            requireOwner();
            return revise(own, change.apply(own.definitions()), 0);
        });
    }

    /** Like {@link #change}, on a shard that replaces a lost owner. Its change supersedes those that it has missed. */
    void takeOver(UnaryOperator<ShardDefinitions> change) {
        update(own -> revise(own, change.apply(own.definitions()), 1));
    }

    private static ShardState revise(ShardState own, ShardDefinitions next, int terms) {
        Revision last = next.revision();
        return own.withDefinitions(
                next.withRevision(new Revision(last.term() + terms, last.version() + 1, own.lastStart())));
    }

    private synchronized void update(UnaryOperator<ShardState> change) {
        if (stopped) {
            throw new ClusterUnavailableException("shard " + state.name() + " is stopping", null);
        }
        ShardState next = change.apply(state);
        String text = next.text();
        settings.documents().put(ShardState.FILE, text);
        if (!next.definitions().members().equals(state.definitions().members())) {
            LogEvent.SHARD_LIST_CHANGED.log(LOG, "The shards are now: {}", next.definitions().members());
        }
        state = next;
        encoded = text.getBytes(UTF_8);
        listApplied = network().setList(next.list());
    }

    /** Returns when every connected shard, including this one, has the stored definitions. */
    void awaitShards() {
        engine.await(_ -> listApplied.thenCompose(_ -> CompletableFuture.allOf(
                state.list().peers().stream().map(each -> push(each.name())).toArray(CompletableFuture<?>[]::new))),
                "sending a change to the other shards");
    }

    /** A shard that does not apply the definitions is disconnected, and must apply them before it connects again. */
    private CompletableFuture<?> push(String shard) {
        boolean connected = network().unavailable(shard) == null;
        return network().request(shard, SERVICE, encoded)
                .orTimeout(PUSH_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .whenComplete((_, error) -> {
                    if (error != null && connected) {
                        network().disconnect(shard, "shard " + shard + " did not apply a change: "
                                + Objects.requireNonNullElse(error.getMessage(), "timeout"));
                    }
                })
                .exceptionally(_ -> new byte[0]);
    }

    private ShardMesh network() {
        return Objects.requireNonNull(network);
    }
}
