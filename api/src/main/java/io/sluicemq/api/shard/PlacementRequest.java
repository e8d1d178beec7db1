package io.sluicemq.api.shard;

import java.util.List;
import java.util.Set;

/**
 * Where an operator wants a new virtual host.
 *
 * @param shards if empty, the least loaded shard, or all shards for a partitioned virtual host
 */
public record PlacementRequest(List<String> shards, boolean partitioned) {

    public static final PlacementRequest ANY = new PlacementRequest(List.of(), false);

    /** @throws IllegalArgumentException if an ordinary virtual host has several shards */
    public PlacementRequest {
        shards = shards.stream().distinct().toList();
        if (!partitioned && shards.size() > 1) {
            throw new IllegalArgumentException("only a partitioned virtual host can have several shards");
        }
    }

    public boolean addsPartitionsTo(Placement placement) {
        return partitioned && placement.partitioned() && shards.containsAll(placement.shards()) && !isMetBy(placement);
    }

    public boolean isMetBy(Placement placement) {
        return equals(ANY) || (partitioned == placement.partitioned()
                && (shards.isEmpty() || Set.copyOf(shards).equals(Set.copyOf(placement.shards()))));
    }
}
