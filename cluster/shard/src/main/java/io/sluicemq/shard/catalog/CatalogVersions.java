package io.sluicemq.shard.catalog;

import io.sluicemq.base.Bound;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads and increments {@link Catalog#versions}. The map is bounded, so all entries that it lacks share one version: the
 * highest that it has evicted. The version of an entry therefore never decreases. An eviction can make an edit look out
 * of date, but never current.
 */
public final class CatalogVersions {

    private static final int MAX_ENTRIES = 4096;
    /** The key of the shared version. No entry has this name. */
    private static final String EVICTED = "";

    private CatalogVersions() {}

    public static long versionOf(Map<String, Long> versions, String entry) {
        return versions.getOrDefault(entry, versions.getOrDefault(EVICTED, 0L));
    }

    static Map<String, Long> increment(Map<String, Long> versions, List<String> entries) {
        LinkedHashMap<String, Long> next = new LinkedHashMap<>(versions);
        entries.forEach(entry -> next.putLast(entry, versionOf(next, entry) + 1));
        long evicted = versionOf(next, EVICTED);
        next.remove(EVICTED);
        if (next.size() > MAX_ENTRIES) {
            Bound.CATALOG_VERSIONS.reached("the catalog", next.size() - MAX_ENTRIES);
        }
        while (next.size() > MAX_ENTRIES) {
            evicted = Math.max(evicted, next.pollFirstEntry().getValue());
        }
        if (evicted > 0) {
            next.put(EVICTED, evicted);
        }
        return next;
    }
}
