package io.sluicemq.shard.catalog;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.base.Bound;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Everything that the shards share. One shard commits its changes, and the others store a copy. Immutable.
 *
 * @param id identifies the shards that belong together; empty until this shard has joined them
 * @param shard the catalog shard, which commits the next revision
 * @param placements by virtual host
 * @param deletions by virtual host, the revision number of its latest deletion, which applies to all lower epochs
 * @param settings the text of the stored settings
 * @param users the text of the users file; empty if no user has ever been stored
 * @param versions counts the changes of each entry that a {@link CatalogEdit} can change; see {@link CatalogVersions}
 */
public record Catalog(
        String id, CatalogRevision revision, String shard, List<ShardList.Shard> members,
        Map<String, Placement> placements, Map<String, Long> deletions, String settings, String users,
        Map<String, Long> versions) {

    private static final int MAX_DELETIONS = 4096;

    public Catalog {
        members = List.copyOf(members);
        placements = Collections.unmodifiableSortedMap(new TreeMap<>(placements));
        deletions = Collections.unmodifiableSortedMap(new TreeMap<>(deletions));
        versions = Collections.unmodifiableMap(new LinkedHashMap<>(versions));
    }

    /** Returns the number of the next revision, which is higher than every epoch in use. */
    public long nextEpoch() {
        return revision.number() + 1;
    }

    public ShardList seenBy(String self) {
        return new ShardList(self, shard, members);
    }

    public List<String> memberNames() {
        return members.stream().map(ShardList.Shard::name).toList();
    }

    /** @throws ShardRequestException if there is no such shard */
    public ShardList.Shard member(String name) {
        return seenBy(name).find(name).orElseThrow(() -> new ShardRequestException(
                "there is no shard '" + name + "': expected one of " + String.join(", ", memberNames())));
    }

    /** Returns the virtual hosts that a shard holds or is about to receive. */
    public List<String> virtualHostsOn(String name) {
        return placements.entrySet().stream().filter(each -> each.getValue().involves(name)).map(Map.Entry::getKey)
                .toList();
    }

    /** Returns the eligible shard with the fewest virtual hosts that is not draining; of several, the first. */
    public Optional<String> leastLoaded(Predicate<String> eligible) {
        return members.stream().filter(each -> !each.draining()).map(ShardList.Shard::name).filter(eligible)
                .min(Comparator.comparingInt(name -> virtualHostsOn(name).size()));
    }

    /**
     * Places a virtual host unless it has a placement.
     *
     * @param requested the shard that the operator has chosen, or null
     * @param available the shards among which the least loaded one is chosen
     * @throws ShardRequestException if the request names an unknown or draining shard
     */
    public Catalog place(String virtualHost, @Nullable String requested, Predicate<String> available) {
        if (placements.containsKey(virtualHost)) {
            return this;
        }
        if (requested != null && member(requested).draining()) {
            throw new ShardRequestException("shard " + requested + " is draining and takes no new virtual host");
        }
        String chosen = requested != null
                ? requested
                : leastLoaded(available)
                        .orElseThrow(() -> new ShardRequestException("every available shard is draining"));
        return withPlacement(virtualHost, Placement.create(nextEpoch(), chosen));
    }

    public Catalog withPlacement(String virtualHost, Placement placement) {
        Map<String, Placement> next = new TreeMap<>(placements);
        next.put(virtualHost, placement);
        return new Catalog(id, revision, shard, members, next, deletions, settings, users, versions);
    }

    /** Removes the placement, and makes every shard delete its copy. */
    public Catalog delete(String virtualHost) {
        Map<String, Placement> kept = new HashMap<>(placements);
        kept.remove(virtualHost);
        return new Catalog(id, revision, shard, members, kept, deletions, settings, users, versions)
                .deleteCopiesBefore(virtualHost, nextEpoch());
    }

    Catalog deleteCopiesBefore(String virtualHost, long epoch) {
        Map<String, Long> next = new HashMap<>(deletions);
        if (next.size() >= MAX_DELETIONS) {
            Bound.VIRTUAL_HOST_DELETIONS.reached("the catalog", 1);
            next.remove(Collections.min(deletions.entrySet(), Map.Entry.comparingByValue()).getKey());
        }
        next.put(virtualHost, epoch);
        return new Catalog(id, revision, shard, members, placements, next, settings, users, versions);
    }

    boolean hasDeleted(String virtualHost, VirtualHostCopy copy) {
        return Math.max(copy.epoch(), copy.move()) < deletions.getOrDefault(virtualHost, 0L);
    }

    /**
     * Takes the names and URLs from a configuration, and keeps the drain state of the shards that remain.
     *
     * @throws ShardRequestException if the list lacks a shard that holds the catalog or a virtual host
     */
    public Catalog withMembers(List<ShardList.Shard> configured) {
        Catalog next = new Catalog(id, revision, shard, configured, placements, deletions, settings, users, versions);
        for (ShardList.Shard old : members) {
            String name = old.name();
            if (next.memberNames().contains(name)) {
                next = next.withDraining(name, old.draining());
            } else if (name.equals(shard) || !virtualHostsOn(name).isEmpty()) {
                throw new ShardRequestException("shards.members lacks shard " + name + ", which holds "
                        + (name.equals(shard) ? "the catalog" : "the virtual hosts " + virtualHostsOn(name))
                        + ": run 'sluicemq shard drain " + name + "' first");
            }
        }
        return next;
    }

    /** Takes the URLs of the members that a configuration lists. */
    Catalog withAddresses(List<ShardList.Shard> configured) {
        List<ShardList.Shard> next = members.stream()
                .map(old -> configured.stream().filter(each -> each.name().equals(old.name())).findFirst()
                        .map(each -> new ShardList.Shard(old.name(), each.urls(), each.clientUrls(), old.draining()))
                        .orElse(old))
                .toList();
        return next.equals(members)
                ? this
                : new Catalog(id, revision, shard, next, placements, deletions, settings, users, versions);
    }

    public Catalog withDraining(String name, boolean draining) {
        ShardList.Shard old = member(name);
        List<ShardList.Shard> next = new ArrayList<>(members);
        next.set(members.indexOf(old), new ShardList.Shard(name, old.urls(), old.clientUrls(), draining));
        return new Catalog(id, revision, shard, next, placements, deletions, settings, users, versions);
    }

    public Catalog withSettings(String text) {
        return new Catalog(id, revision, shard, members, placements, deletions, text, users, versions);
    }

    public Catalog withUsers(String text) {
        return new Catalog(id, revision, shard, members, placements, deletions, settings, text, versions);
    }

    /** Increments the version of each entry. */
    public Catalog withChangesOf(List<String> entries) {
        return new Catalog(id, revision, shard, members, placements, deletions, settings, users,
                CatalogVersions.increment(versions, entries));
    }

    Catalog withShard(String name) {
        return new Catalog(id, revision, name, members, placements, deletions, settings, users, versions);
    }

    /** The start that commits the first revision gives the catalog its ID. */
    Catalog withRevision(CatalogRevision next) {
        return new Catalog(
                id.isEmpty() ? next.start() : id, next, shard, members, placements, deletions, settings, users,
                versions);
    }

    /** Omits the password hashes. */
    @Override
    public String toString() {
        return revision + " on shard " + shard + ": " + placements;
    }
}
