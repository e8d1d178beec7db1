package io.sluicemq.shard.catalog;

import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardDirectory;
import io.sluicemq.api.shard.ShardNetwork;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Locates virtual hosts in this shard's copy of the catalog. */
public record CatalogDirectory(Supplier<LocalShard> state, ShardNetwork network) implements ShardDirectory {

    @Override
    public Location locate(String virtualHost, boolean link) {
        LocalShard local = state.get();
        if (local.refusal() instanceof String reason) {
            return new Location.Unavailable(reason);
        }
        Placement placement = local.catalog().placements().get(virtualHost);
        if (placement == null) {
            return new Location.Unknown();
        }
        String shard = placement.partitioned() && !link ? choosePartition(local, placement) : placement.shard();
        if (!shard.equals(local.name())) {
            return new Location.Elsewhere(shard, local.catalog().member(shard).urls());
        }
        return local.refusal(virtualHost) instanceof String reason
                ? new Location.Unavailable(reason)
                : new Location.Here();
    }

    /** Prefers this shard, and otherwise spreads the clients over the partitions that take any. */
    private String choosePartition(LocalShard local, Placement placement) {
        List<String> open = placement.shards().stream().filter(each -> !local.list().isDraining(each)).toList();
        if (open.contains(local.name())) {
            return local.name();
        }
        List<String> connected = open.stream().filter(each -> network.unavailable(each) == null).toList();
        return connected.isEmpty()
                ? open.stream().findFirst().orElse(placement.shard())
                : connected.get(ThreadLocalRandom.current().nextInt(connected.size()));
    }

    @Override
    public @Nullable String refusal() {
        return state.get().refusal();
    }

    @Override
    public String id() {
        return "shards-" + state.get().catalog().id();
    }
}
