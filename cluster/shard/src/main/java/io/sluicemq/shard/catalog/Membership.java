package io.sluicemq.shard.catalog;

import java.util.List;

/** The members according to one shard's catalog. That shard reports them even to a shard that it does not list. */
public record Membership(String catalogId, CatalogRevision revision, List<String> members) {

    public static Membership of(Catalog catalog) {
        return new Membership(catalog.id(), catalog.revision(), catalog.memberNames());
    }

    /** A restored catalog that has made changes since may lack a shard only because it has lost its addition. */
    boolean hasRemoved(LocalShard shard) {
        CatalogRevision own = shard.catalog().revision();
        return shard.joined() && catalogId.equals(shard.catalog().id()) && !members.contains(shard.name())
                && revision.isAfter(own) && (revision.generation() > own.generation() || !revision.divergesFrom(own));
    }
}
