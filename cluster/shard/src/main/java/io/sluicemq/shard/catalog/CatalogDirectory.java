package io.sluicemq.shard.catalog;

import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardDirectory;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Locates virtual hosts in this shard's copy of the catalog. */
public record CatalogDirectory(Supplier<LocalShard> state) implements ShardDirectory {

    @Override
    public Location locate(String virtualHost) {
        LocalShard local = state.get();
        if (local.refusal() instanceof String reason) {
            return new Location.Unavailable(reason);
        }
        Placement placement = local.catalog().placements().get(virtualHost);
        if (placement == null) {
            return new Location.Unknown();
        }
        String shard = placement.shard();
        if (!shard.equals(local.name())) {
            return new Location.Elsewhere(shard, local.catalog().member(shard).urls());
        }
        return local.refusal(virtualHost) instanceof String reason
                ? new Location.Unavailable(reason)
                : new Location.Here();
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
