package io.sluicemq.server.config.stored;

import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardList.Shard;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The state that the owner defines and every shard stores: the list of shards, the settings and the users. Immutable.
 *
 * @param set identifies the shards that belong together; empty until this shard has joined its owner
 * @param settings the text of {@link StoredSettings}
 * @param users the text of the users file; empty if no user has ever been stored
 * @param deletedVirtualHosts the most recent deletions; a shard discards the messages of no other virtual host
 */
public record ShardDefinitions(
        String set, Revision revision, Members members, String settings, String users,
        List<String> deletedVirtualHosts) {

    private static final int MAX_DELETED_VIRTUAL_HOSTS = 1000;

    /**
     * Orders the definitions of one set.
     *
     * @param term counts the times that a shard has replaced a lost owner
     * @param version counts the changes
     * @param author the {@link ShardState.Start} of the owner that made the last change
     */
    public record Revision(long term, long version, String author) {
        private static final Comparator<Revision> ORDER = Comparator.comparingLong(Revision::term)
                .thenComparingLong(Revision::version)
                .thenComparing(Revision::author);

        public boolean isAfter(Revision other) {
            return ORDER.compare(this, other) > 0;
        }
    }

    /**
     * The list of shards.
     *
     * @param admissions by shard: the version at which it was last added or forgotten; absent for the original members
     */
    public record Members(String owner, List<Shard> shards, Map<String, Long> admissions) {

        public static Members of(ShardList list) {
            return new Members(list.owner(), list.shards(), Map.of());
        }

        public ShardList seenBy(String self) {
            return new ShardList(self, owner, shards);
        }

        /** Returns a key that changes whenever the shard may return with another data directory. */
        public String admissionOf(String shard) {
            return shard + "#" + admissions.getOrDefault(shard, 0L);
        }

        public Members admit(String shard, long version) {
            Map<String, Long> next = new HashMap<>(admissions);
            next.put(shard, version);
            return new Members(owner, shards, next);
        }

        public Members withOwner(String shard) {
            return new Members(shard, shards, admissions).withDrain(shard, false, false);
        }

        public Members withDrain(String shard, boolean draining, boolean drained) {
            return new Members(owner, shards.stream()
                    .map(each -> each.name().equals(shard)
                            ? new Shard(shard, each.urls(), each.clientUrls(), draining, drained)
                            : each)
                    .toList(), admissions);
        }

        /** Takes the names and URLs from a configuration, and keeps the state of the shards that remain. */
        public Members withShards(ShardList configured, long version) {
            Members next = new Members(owner, configured.shards(), admissions);
            for (Shard shard : configured.shards()) {
                next = seenBy(owner).find(shard.name()).orElse(null) instanceof Shard old
                        ? next.withDrain(old.name(), old.draining(), old.drained())
                        : next.admit(shard.name(), version);
            }
            return next;
        }

        /** Whether the names and the URLs between shards are the same, in any order. */
        public boolean hasSameShards(Members other) {
            return addresses().equals(other.addresses());
        }

        private Map<String, Set<?>> addresses() {
            return shards.stream().collect(Collectors.toMap(Shard::name, each -> Set.copyOf(each.urls())));
        }

        /** Returns a text such as {@code owner a; a [amqp://a:5672], b [amqp://b:5672] draining}. */
        @Override
        public String toString() {
            return "owner " + owner + "; " + shards.stream()
                    .map(each -> each.name() + " " + each.urls()
                            + (each.drained() ? " drained" : each.draining() ? " draining" : ""))
                    .collect(Collectors.joining(", "));
        }
    }

    public ShardDefinitions withRevision(Revision next) {
        return new ShardDefinitions(set, next, members, settings, users, deletedVirtualHosts);
    }

    public ShardDefinitions withMembers(Members next) {
        return new ShardDefinitions(set, revision, next, settings, users, deletedVirtualHosts);
    }

    public ShardDefinitions withUsers(String text) {
        return new ShardDefinitions(set, revision, members, settings, text, deletedVirtualHosts);
    }

    /** Only a deletion removes a name from the stored virtual hosts. */
    public ShardDefinitions withSettings(String text) {
        List<String> deleted = new ArrayList<>(
                Stream.concat(StoredSettings.parse(settings).virtualHosts().keySet().stream(),
                        deletedVirtualHosts.stream()).distinct().toList());
        deleted.removeAll(StoredSettings.parse(text).virtualHosts().keySet());
        return new ShardDefinitions(
                set, revision, members, text, users, deleted.stream().limit(MAX_DELETED_VIRTUAL_HOSTS).toList());
    }

    /** Omits the password hashes. */
    @Override
    public String toString() {
        return revision + " " + members;
    }
}
