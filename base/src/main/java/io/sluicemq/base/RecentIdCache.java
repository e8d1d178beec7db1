package io.sluicemq.base;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The most recent IDs of each scope, within a share of a budget. A writer {@linkplain #claim claims} an ID, {@linkplain #add
 * adds} it if the write succeeds, and {@linkplain #release releases} it. Thread-safe; no callback runs under the lock.
 */
public final class RecentIdCache<K> {
    private static final int ID_BYTES = 96;
    private static final int SCOPE_BYTES = 192;
    /** A scope can always grow to this part of its window, so that many small scopes cannot starve a busy one. */
    private static final int MIN_WINDOW_DIVISOR = 8;

    private final ToLongFunction<K> scopeOf;
    private final int window;
    private final SharedBudget.Share memory;
    /** Whether each ID is durable. Scopes and IDs are ordered by their latest addition. */
    private final LinkedHashMap<Long, LinkedHashMap<K, Boolean>> scopes = new LinkedHashMap<>();

    private final Map<K, CompletableFuture<Boolean>> claims = new HashMap<>();
    private long size;

    /** Creates a cache of at most {@code window} IDs per scope. */
    public RecentIdCache(ToLongFunction<K> scopeOf, int window, SharedBudget.Share memory) {
        this.scopeOf = scopeOf;
        this.window = window;
        this.memory = memory;
    }

    /** Returns null if the caller now owns the ID; otherwise whether the earlier write succeeds. */
    public synchronized @Nullable CompletableFuture<Boolean> claim(K id) {
        Map<K, Boolean> ids = scopes.get(scopeOf.applyAsLong(id));
        if (ids != null && ids.containsKey(id) && !claims.containsKey(id)) {
            return CompletableFuture.completedFuture(true);
        }
        return claims.putIfAbsent(id, new CompletableFuture<>());
    }

    /** Ends a claim and notifies the writers that found it. */
    public void release(K id, boolean succeeded) {
        CompletableFuture<Boolean> claim;
        synchronized (this) {
            claim = claims.remove(id);
        }
        if (claim != null) {
            claim.complete(succeeded);
        }
    }

    /** Adds an ID. A full cache evicts from this scope if it is large, otherwise from the least recently used one. */
    public synchronized void add(K id, boolean durable) {
        long before = sizeBytes();
        long scope = scopeOf.applyAsLong(id);
        LinkedHashMap<K, Boolean> ids = scopes.computeIfAbsent(scope, _ -> new LinkedHashMap<>(2));
        scopes.putLast(scope, ids);
        if (ids.putLast(id, durable) == null) {
            size++;
        }
        if (ids.size() > window) {
            ids.pollFirstEntry();
            size--;
            return;
        }
        long maxBytes = memory.limit();
        long share = Math.max(window / MIN_WINDOW_DIVISOR, size / scopes.size());
        if (sizeBytes() > maxBytes && ids.size() > share) {
            ids.pollFirstEntry();
            size--;
        }
        while (sizeBytes() > maxBytes) {
            LinkedHashMap<K, Boolean> idle = scopes.sequencedValues().getFirst();
            idle.pollFirstEntry();
            size--;
            if (idle.isEmpty()) {
                scopes.pollFirstEntry();
            }
        }
        memory.acquire(sizeBytes() - before);
    }

    /** Removes all IDs, and returns whether there were any. */
    public synchronized boolean clear() {
        boolean any = size > 0;
        memory.release(sizeBytes());
        scopes.clear();
        size = 0;
        return any;
    }

    /** Returns the estimated heap size. */
    public synchronized long sizeBytes() {
        return size * ID_BYTES + (long) scopes.size() * SCOPE_BYTES;
    }

    /** Returns the durable IDs, in the order in which to add them to another cache. */
    public synchronized List<K> durableIds() {
        List<K> result = new ArrayList<>();
        for (Map<K, Boolean> ids : scopes.values()) {
            ids.forEach((id, durable) -> {
                if (durable) {
                    result.add(id);
                }
            });
        }
        return result;
    }
}
