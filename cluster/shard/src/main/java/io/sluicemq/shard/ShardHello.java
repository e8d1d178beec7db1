package io.sluicemq.shard;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.shard.catalog.LocalShard;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The state that two shards compare before they connect.
 *
 * @param catalogId empty until the shard has joined; its list is then that of its configuration
 * @param unplaced the virtual hosts that the shard has from its time as a single broker or cluster
 */
record ShardHello(String name, String catalogId, String catalogShard, String members, List<String> unplaced) {

    static ShardHello of(LocalShard shard) {
        return new ShardHello(shard.name(), shard.catalog().id(), shard.catalog().shard(), describe(shard.list()),
                shard.copies().entrySet().stream()
                        .filter(each -> !shard.joined() && each.getValue().equals(VirtualHostCopy.UNPLACED))
                        .map(Map.Entry::getKey).toList());
    }

    /** Returns a text such as {@code a [amqp://a:5672], b [amqp://b:5672]}, which does not depend on any order. */
    static String describe(ShardList list) {
        return list.shards().stream()
                .map(each -> each.name() + " " + each.urls().stream().map(Object::toString).sorted().toList())
                .sorted().collect(Collectors.joining(", "));
    }

    /** Returns why the two shards must not connect, or null. The result is null on both shards or on neither. */
    @Nullable
    String conflictWith(ShardHello other) {
        return refusalBy(other) instanceof String reason ? reason : other.refusalBy(this);
    }

    private @Nullable String refusalBy(ShardHello other) {
        if (!catalogId.isEmpty()) {
            return other.catalogId.isEmpty() || other.catalogId.equals(catalogId)
                    ? null
                    : "shards " + name + " and " + other.name + " belong to different sets of shards";
        }
        if (!members.equals(other.members)) {
            return "shard " + name + " cannot join, because its shards.members (" + members
                    + ") differ from those of shard " + other.name + " (" + other.members + ")";
        }
        if (other.catalogId.isEmpty() && !catalogShard.equals(other.catalogShard)) {
            return "shard " + name + " expects the catalog on shard " + catalogShard + ", but shard " + other.name
                    + " expects it on shard " + other.catalogShard + "; correct shards.catalog";
        }
        if (!unplaced.isEmpty() && !(other.catalogId.isEmpty() && catalogShard.equals(name))) {
            return "shard " + name + " cannot join, because its data directory already has the virtual hosts "
                    + unplaced + "; only the catalog shard of a new set of shards may start with data";
        }
        return null;
    }
}
