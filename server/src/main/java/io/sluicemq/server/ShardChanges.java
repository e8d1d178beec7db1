package io.sluicemq.server;

import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardMembership;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.base.LogEvent;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.server.config.stored.ShardDefinitions;
import io.sluicemq.server.config.stored.ShardDefinitions.Members;
import io.sluicemq.server.config.stored.ShardState;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.ObjectNode;

/** Changes the list of shards at the owner, and sends it the changes that are requested on another shard. Thread-safe. */
final class ShardChanges implements ShardMembership {

    private static final Logger LOG = LoggerFactory.getLogger(ShardChanges.class);
    private static final String MEMBERS_SERVICE = "members";
    private static final String RELOAD_SERVICE = "reload";
    private static final int TIMEOUT_SECONDS = 30;

    private enum Change {
        DRAIN, CANCEL_DRAIN, MARK_DRAINED, FORGET, SET_OWNER
    }

    private final ShardReplicator replicator;
    private final ShardNetwork network;

    ShardChanges(BrokerRuntime runtime, ShardReplicator replicator, ShardNetwork network) {
        this.replicator = replicator;
        this.network = network;
        network.serve(MEMBERS_SERVICE, (_, body) -> ShardReplicator.blocking(() -> {
            ObjectNode request = ApiJson.read(body);
            apply(Change.valueOf(request.path("change").asString()), request.path("shard").asString());
            return ApiJson.bytes(ApiJson.object());
        }));
        network.serve(RELOAD_SERVICE, (_, body) -> ShardReplicator.blocking(() -> {
            replicator.requireOwner();
            return ApiJson.bytes(runtime.settings().reconfigure(ApiJson.read(body)));
        }));
    }

    @Override
    public void setDraining(String shard, boolean draining) {
        submit(draining ? Change.DRAIN : Change.CANCEL_DRAIN, shard);
    }

    @Override
    public void markDrained(String shard) {
        submit(Change.MARK_DRAINED, shard);
    }

    @Override
    public void setOwner(String shard) {
        submit(Change.SET_OWNER, shard);
    }

    @Override
    public void forget(String shard) {
        requireDisconnected(shard);
        ShardState state = replicator.state();
        if (!shard.equals(state.list().owner())) {
            submit(Change.FORGET, shard);
            return;
        }
        require(state.joined(), "shard " + state.name() + " has never joined the owner, so it cannot replace it");
        replicator.takeOver(all -> all.withMembers(changed(all, Change.FORGET, shard).withOwner(state.name())));
        replicator.awaitShards();
    }

    private void submit(Change change, String shard) {
        if (replicator.state().list().isOwner()) {
            apply(change, shard);
        } else {
            askOwner(MEMBERS_SERVICE, ApiJson.object().put("change", change.name()).put("shard", shard));
        }
    }

    private void apply(Change change, String shard) {
        replicator.change(all -> all.withMembers(changed(all, change, shard)));
        replicator.awaitShards();
    }

    private Members changed(ShardDefinitions all, Change change, String name) {
        Members members = all.members();
        ShardList.Shard shard = members.seenBy(name).find(name)
                .orElseThrow(() -> new ShardRequestException("there is no shard '" + name + "'"));
        return switch (change) {
            case DRAIN -> {
                require(!name.equals(members.owner()), "shard " + name
                        + " owns the definitions; run 'sluicemq shard owner' with the name of another shard first");
                yield members.withDrain(name, true, shard.drained());
            }
            case CANCEL_DRAIN -> members.withDrain(name, false, false);
            case MARK_DRAINED -> {
                require(shard.draining(), "shard " + name + " is not draining");
                yield members.withDrain(name, true, true);
            }
            case FORGET -> {
                requireDisconnected(name);
                yield members.admit(name, all.revision().version() + 1);
            }
            case SET_OWNER -> {
                require(!shard.draining(), "shard " + name + " is draining");
                String reason = network.unavailable(name);
                require(reason == null, "shard " + name + " is unavailable: " + reason);
                yield members.withOwner(name);
            }
        };
    }

    private void requireDisconnected(String shard) {
        require(network.unavailable(shard) != null, "shard " + shard + " is running; drain it, or stop it first");
    }

    private static void require(boolean condition, String refusal) {
        if (!condition) {
            throw new ShardRequestException(refusal);
        }
    }

    /** Sends a request of {@link SharedSettings#reconfigure(ObjectNode)} to the owner. */
    ObjectNode reconfigureOwner(ObjectNode request) {
        try {
            return askOwner(RELOAD_SERVICE, request);
        } catch (ShardRequestException e) {
            throw network.unavailable(network.list().owner()) == null
                    ? new IllegalStateException(e.getMessage(), e)
                    : new ClusterUnavailableException(Objects.requireNonNull(e.getMessage()), e);
        }
    }

    private ObjectNode askOwner(String service, ObjectNode request) {
        try {
            return ApiJson.read(network.request(replicator.state().list().owner(), service, ApiJson.bytes(request))
                    .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                    .join());
        } catch (CompletionException e) {
            throw new ShardRequestException("the owner must make this change: "
                    + (e.getCause() instanceof ShardRequestException refusal
                            ? refusal.getMessage()
                            : "it did not answer within " + TIMEOUT_SECONDS + " s, and the outcome is unknown"));
        }
    }

    /**
     * Applies the list of a reloaded file, if this shard is the owner.
     *
     * @throws IllegalStateException if the list lacks a shard that may hold messages
     */
    void reload(ShardList configured, List<String> applied) {
        ShardState state = replicator.state();
        Members before = state.definitions().members();
        if (!replicator.configureIfAlone(configured) && !before.withShards(configured, 0).shards()
                .equals(before.shards())) {
            if (!state.list().isOwner()) {
                applied.add("shards.members (not applied: reload the owner, shard " + before.owner() + ")");
            } else {
                replicator.change(all -> {
                    all.members().shards().forEach(each -> checkRemoval(each, configured));
                    return all.withMembers(all.members().withShards(configured, all.revision().version() + 1));
                });
                replicator.awaitShards();
            }
        }
        if (!before.equals(replicator.state().definitions().members())) {
            applied.add("shards.members");
        }
        warnIfDifferent(configured);
    }

    /** A shard whose data directory the owner does not know has never joined, or has been forgotten. */
    private void checkRemoval(ShardList.Shard shard, ShardList configured) {
        ShardState state = replicator.state();
        String name = shard.name();
        if (configured.find(name).isEmpty() && !shard.drained()
                && state.known().containsKey(state.definitions().members().admissionOf(name))) {
            throw new IllegalStateException("shards.members lacks shard " + name + ", which may hold messages: run"
                    + " 'sluicemq shard drain " + name + "' first, or 'sluicemq shard forget " + name
                    + "' if its data is lost");
        }
    }

    void warnIfDifferent(ShardList configured) {
        Members stored = replicator.state().definitions().members();
        if (!stored.hasSameShards(Members.of(configured)) || !stored.owner().equals(configured.owner())) {
            LogEvent.SHARD_LIST_DIFFERS.log(LOG, "Using the stored list of shards ({}); the configuration has ({})",
                    stored, Members.of(configured));
        }
    }
}
