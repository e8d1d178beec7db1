package io.sluicemq.shard.catalog;

import java.util.Collections;
import java.util.Comparator;
import java.util.Map;
import java.util.TreeMap;

/**
 * Orders the values of one catalog.
 *
 * @param generation counts the recoveries of a lost catalog
 * @param number counts the changes, over all generations
 * @param author the shard that committed the change
 * @param start the ID of the author's start, which tells apart equal numbers from two copies of one data directory
 * @param ancestors by earlier start, the number of its last revision that this one is based on; only the latest starts
 */
public record CatalogRevision(long generation, long number, String author, String start, Map<String, Long> ancestors) {

    private static final int MAX_ANCESTORS = 32;

    static final CatalogRevision NONE = new CatalogRevision(0, 0, "", "", Map.of());

    private static final Comparator<CatalogRevision> ORDER = Comparator.comparingLong(CatalogRevision::generation)
            .thenComparingLong(CatalogRevision::number)
            .thenComparing(CatalogRevision::start);

    public boolean isAfter(CatalogRevision other) {
        return ORDER.compare(this, other) > 0;
    }

    CatalogRevision next(int generations, String nextAuthor, String nextStart) {
        Map<String, Long> all = new TreeMap<>(ancestors);
        all.put(start, number);
        if (all.size() > MAX_ANCESTORS) {
            all.values().remove(Collections.min(all.values()));
        }
        return new CatalogRevision(generation + generations, number + 1, nextAuthor, nextStart, all);
    }

    /** Whether this revision is known to lack changes of an earlier one of its generation. */
    boolean divergesFrom(CatalogRevision earlier) {
        return earlier.number > ancestors.getOrDefault(earlier.start, 0L)
                && (ancestors.size() < MAX_ANCESTORS || earlier.number >= Collections.min(ancestors.values()));
    }
}
