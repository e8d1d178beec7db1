package io.sluicemq.shard.catalog;

import java.util.Comparator;

/**
 * Orders the values of one catalog.
 *
 * @param generation counts the recoveries of a lost catalog
 * @param number counts the changes, over all generations
 * @param author the shard that committed the change
 * @param start the ID of the author's start, which tells apart equal numbers from two copies of one data directory
 */
public record CatalogRevision(long generation, long number, String author, String start) {

    static final CatalogRevision NONE = new CatalogRevision(0, 0, "", "");

    private static final Comparator<CatalogRevision> ORDER = Comparator.comparingLong(CatalogRevision::generation)
            .thenComparingLong(CatalogRevision::number)
            .thenComparing(CatalogRevision::start);

    public boolean isAfter(CatalogRevision other) {
        return ORDER.compare(this, other) > 0;
    }
}
