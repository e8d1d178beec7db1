package io.sluicemq.shard.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardList;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The durable state of this shard. The journal records the copies. The rest is stored in {@value #FILE}, which a
 * cluster replicates. Immutable.
 *
 * @param confirmed false after a start, until other shards have shown that the placements are not outdated
 * @param restarted whether the directory was confirmed before this start, unlike an empty one or a backup. It may still
 *     be a restored snapshot of a volume, which leaves no local evidence.
 * @param catalogLost whether this shard has found that the catalog shard has lost revisions
 * @param copies the virtual hosts in this shard's journal, by name
 * @param edits the changes that this shard has committed by itself, and that the catalog may still lack
 * @param inheritedMoves the moves that were open when this shard was confirmed. Its directory may be a snapshot from
 *     before their freeze, so it does not serve their virtual hosts. They are not stored.
 * @param outdated the reasons not to serve that this shard has found since a confirmation
 */
public record LocalShard(
        String name, boolean confirmed, boolean restarted, boolean catalogLost, Map<String, VirtualHostCopy> copies,
        Catalog catalog, List<CatalogEdit> edits, List<Placement.Move> inheritedMoves, OutdatedEvidence outdated) {

    public static final String FILE = "catalog.json";

    private static final int FORMAT = 1;

    record Stored(
            int format, String name, boolean confirmed, boolean catalogLost, Catalog catalog,
            List<CatalogEdit> edits, OutdatedEvidence outdated) {}

    public LocalShard {
        copies = Collections.unmodifiableMap(new TreeMap<>(copies));
        edits = List.copyOf(edits);
    }

    public LocalShard(String name, boolean confirmed, boolean restarted, boolean catalogLost,
            Map<String, VirtualHostCopy> copies, Catalog catalog, List<CatalogEdit> edits) {
        this(name, confirmed, restarted, catalogLost, copies, catalog, edits, List.of(), OutdatedEvidence.NONE);
    }

    /** Returns the state of a shard that has not joined the others. It is never stored. */
    public static LocalShard initial(ShardList configured) {
        return new LocalShard(configured.self(), false, false, false, Map.of(),
                new Catalog("", CatalogRevision.NONE, configured.catalog(), configured.shards(), Map.of(), Map.of(), "",
                        "", Map.of()),
                List.of());
    }

    /** @throws IllegalArgumentException if the content is corrupt or has another format */
    public static LocalShard parse(byte[] content) {
        Stored stored = CatalogJson.decode(content, Stored.class);
        if (stored.format != FORMAT) {
            throw new IllegalArgumentException("expected format " + FORMAT + ", found " + stored.format);
        }
        return new LocalShard(stored.name, stored.confirmed, false, stored.catalogLost, Map.of(), stored.catalog,
                stored.edits, List.of(), stored.outdated);
    }

    public String text() {
        return new String(
                CatalogJson.encode(
                        new Stored(FORMAT, name, confirmed || restarted, catalogLost, catalog, edits, outdated)),
                UTF_8) + "\n";
    }

    public boolean joined() {
        return !catalog.id().isEmpty();
    }

    public ShardList list() {
        return catalog.seenBy(name);
    }

    public boolean holdsCatalog() {
        return catalog.shard().equals(name);
    }

    /** Returns why this shard serves no virtual host at all, or null. */
    public @Nullable String refusal() {
        if (confirmed) {
            return null;
        } else if (outdated.showsRemoval()) {
            return "shard " + name + " serves nothing, because the other shards have removed it from shards.members and"
                    + " its virtual hosts are out of date: stop it";
        } else if (restarted) {
            return "shard " + name + " has restarted, and serves nothing until it has reached "
                    + (holdsCatalog()
                            ? "another shard"
                            : "the catalog on shard " + catalog.shard() + ", a shard that is serving, or a majority of"
                                    + " the shards");
        }
        return "shard " + name + " has a new or restored data directory, and serves nothing until it has reached "
                + (holdsCatalog() ? "all other shards" : "the catalog on shard " + catalog.shard());
    }

    /** Returns why this shard does not serve a virtual host, or null if it does. */
    public @Nullable String refusal(String virtualHost) {
        Placement placement = catalog.placements().get(virtualHost);
        String subject = "vhost '" + virtualHost + "' ";
        if (!confirmed) {
            return refusal();
        } else if (placement == null) {
            return subject + "is not in the catalog";
        } else if (!placement.shard().equals(name)) {
            return subject + "is on shard " + placement.shard();
        } else if (placement.isPendingOn(name)) {
            return subject + "is being created on shard " + name;
        } else if (!(copies.get(virtualHost) instanceof VirtualHostCopy copy && placement.refersTo(copy))) {
            return subject + "is missing from the data directory of shard " + name + ", which is empty or out of date:"
                    + " start the shard on its own directory, or accept the loss with 'sluicemq shard accept " + name
                    + "'";
        } else if (outdated.newerCopies().containsKey(virtualHost)) {
            return subject + "is out of date on shard " + name + ", because another shard has a newer copy: run"
                    + " 'sluicemq shard recover' on shard " + catalog.shard();
        } else {
            return (placement.move() != null && inheritedMoves.contains(placement.move()))
                    || copy.state() != VirtualHostCopy.State.ACTIVE
                            ? subject + "is moving to another shard"
                            : null;
        }
    }

    public List<NotReadyReason> notReadyReasons() {
        if (!confirmed) {
            return List.of(NotReadyReason.CATALOG_UNCONFIRMED);
        }
        if (!missing().isEmpty()) {
            return List.of(NotReadyReason.VIRTUAL_HOSTS_MISSING);
        }
        return list().find(name).map(ShardList.Shard::draining).orElse(true)
                ? List.of(NotReadyReason.DRAINING)
                : List.of();
    }

    /** Returns the virtual hosts that this shard serves. */
    public List<String> served() {
        return copies.keySet().stream().filter(each -> refusal(each) == null).toList();
    }

    /** Returns the virtual hosts that the catalog places on this shard, but whose current data it does not have. */
    public List<String> missing() {
        return catalog.placements().entrySet().stream()
                .filter(each -> each.getValue().shard().equals(name) && !each.getValue().pending())
                .filter(each -> outdated.newerCopies().containsKey(each.getKey())
                        || !(copies.get(each.getKey()) instanceof VirtualHostCopy copy
                                && each.getValue().refersTo(copy)))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Returns the virtual hosts of which this shard keeps an active copy that the catalog does not place here. */
    public List<String> stale() {
        return copies.entrySet().stream()
                .filter(each -> joined() && each.getValue().state() == VirtualHostCopy.State.ACTIVE
                        && !catalog.hasDeleted(each.getKey(), each.getValue()))
                .map(Map.Entry::getKey)
                .filter(each -> !(catalog.placements().get(each) instanceof Placement placed && placed.involves(name)))
                .toList();
    }

    /** Returns the virtual hosts whose copy this shard must delete. */
    public List<String> deleted() {
        return copies.entrySet().stream()
                .filter(each -> confirmed && catalog.hasDeleted(each.getKey(), each.getValue()))
                .map(Map.Entry::getKey).toList();
    }

    /** Returns the virtual hosts that this shard must create, with their epochs. */
    public Map<String, Long> pending() {
        Map<String, Long> pending = new TreeMap<>();
        catalog.placements().forEach((virtualHost, placement) -> {
            if (confirmed && placement.isPendingOn(name)
                    && !(copies.get(virtualHost) instanceof VirtualHostCopy copy && placement.refersTo(copy))) {
                pending.put(virtualHost, placement.epoch());
            }
        });
        return pending;
    }

    LocalShard withCopies(Map<String, VirtualHostCopy> next) {
        return next.equals(copies)
                ? this
                : new LocalShard(name, confirmed, restarted, catalogLost, next, catalog, edits, inheritedMoves,
                        outdated);
    }

    public LocalShard afterRestart() {
        return new LocalShard(name, false, confirmed || restarted, catalogLost, copies, catalog, edits, List.of(),
                outdated);
    }

    public LocalShard withConfirmed(boolean next) {
        return new LocalShard(name, next, false, catalogLost, copies, catalog, edits, confirmed
                ? inheritedMoves
                : catalog.placements().values().stream().map(Placement::move).filter(Objects::nonNull).toList(),
                outdated);
    }

    /** A removed shard is no witness, and needs the catalog shard's confirmation if it is added again. */
    LocalShard withOutdated(OutdatedEvidence next) {
        return new LocalShard(name, confirmed && !next.showsRemoval(), restarted && !next.showsRemoval(), catalogLost,
                copies, catalog, edits, inheritedMoves, next);
    }

    LocalShard withCatalog(Catalog next, boolean lost) {
        return new LocalShard(name, confirmed, restarted, lost, copies, next,
                edits.stream().filter(each -> each.appliesTo(next)).toList(), inheritedMoves,
                outdated.after(catalog, next));
    }

    /**
     * Whether this shard may commit the limits and policies of a virtual host by itself. During a move only the catalog
     * may, because the target reads them there.
     */
    public boolean canEdit(String virtualHost) {
        return refusal(virtualHost) == null && catalog.placements().get(virtualHost) instanceof Placement placement
                && placement.move() == null;
    }

    /** Whether the catalog may lack a limit or policy of a virtual host, which therefore must not leave this shard. */
    public boolean hasEditsOf(String virtualHost) {
        return edits.stream().anyMatch(each -> each.virtualHost().equals(virtualHost));
    }

    public LocalShard withEdits(List<CatalogEdit> added) {
        List<CatalogEdit> all = new ArrayList<>(edits);
        added.forEach(edit -> all.removeIf(edit::replaces));
        all.addAll(added);
        return new LocalShard(name, confirmed, restarted, catalogLost, copies, catalog, all, inheritedMoves, outdated);
    }

    LocalShard withoutEdits(List<CatalogEdit> published) {
        List<CatalogEdit> rest = new ArrayList<>(edits);
        published.forEach(rest::remove);
        return new LocalShard(name, confirmed, restarted, catalogLost, copies, catalog, rest, inheritedMoves, outdated);
    }
}
