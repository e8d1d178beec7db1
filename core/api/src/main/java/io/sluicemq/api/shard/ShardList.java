package io.sluicemq.api.shard;

import io.sluicemq.api.link.LinkUrl;
import java.util.List;
import java.util.Optional;

/**
 * The shards, as one of them knows them.
 *
 * @param self the name of this shard
 * @param catalog the name of the catalog shard
 * @param shards all shards, including this one, in the same order everywhere
 */
public record ShardList(String self, String catalog, List<Shard> shards) {

    /**
     * A single broker or a cluster.
     *
     * @param urls the messaging listener of each of its nodes
     * @param clientUrls the addresses that are announced to clients; may be empty
     * @param draining whether an operator is moving its virtual hosts to the other shards
     */
    public record Shard(String name, List<LinkUrl> urls, List<LinkUrl> clientUrls, boolean draining) {
        public Shard {
            urls = List.copyOf(urls);
            clientUrls = List.copyOf(clientUrls);
        }

        public Shard(String name, List<LinkUrl> urls, boolean draining) {
            this(name, urls, urls, draining);
        }
    }

    public ShardList {
        shards = List.copyOf(shards);
    }

    public Optional<Shard> find(String name) {
        return shards.stream().filter(each -> each.name().equals(name)).findFirst();
    }

    /** Returns the other shards. */
    public List<Shard> peers() {
        return shards.stream().filter(each -> !each.name().equals(self)).toList();
    }

    public boolean isDraining(String name) {
        return find(name).filter(Shard::draining).isPresent();
    }
}
