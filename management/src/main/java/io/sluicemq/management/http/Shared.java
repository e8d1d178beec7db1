package io.sluicemq.management.http;

import java.lang.ref.SoftReference;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Caches one expensive result and coalesces concurrent loads, so ten open consoles cost the same as one. Thread-safe.
 *
 * <p>Invariant: at most one load is in flight. A result is reused for ten times its load time, at least one second.
 *
 * @param <T> an immutable result, softly referenced
 */
final class Shared<T> {

    private static final long LEAST_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int TIMES = 10;

    private final LongSupplier clock;
    private SoftReference<T> last = new SoftReference<>(null);
    private long untilNanos;
    /** Null if no load is in flight. */
    private CompletableFuture<T> running;

    /** @param clock in nanoseconds */
    Shared(LongSupplier clock) {
        this.clock = clock;
    }

    /** Returns the cached value, joins a running load until the request deadline, or loads on the calling thread. */
    T get(Call call, Supplier<T> look) {
        CompletableFuture<T> mine = new CompletableFuture<>();
        CompletableFuture<T> theirs;
        synchronized (this) {
            T found = last.get();
            if (found != null && untilNanos - clock.getAsLong() > 0) {
                return found;
            }
            theirs = running;
            if (theirs == null) {
                running = mine;
            }
        }
        return theirs == null ? looked(mine, look) : call.await(theirs.copy());
    }

    private T looked(CompletableFuture<T> mine, Supplier<T> look) {
        long begun = clock.getAsLong();
        try {
            T found = look.get();
            synchronized (this) {
                long now = clock.getAsLong();
                last = new SoftReference<>(found);
                untilNanos = now + Math.max(LEAST_NANOS, TIMES * (now - begun));
                running = null;
            }
            mine.complete(found);
            return found;
        } catch (RuntimeException | Error e) {
            synchronized (this) {
                running = null;
            }
            mine.completeExceptionally(e);
            throw e;
        }
    }
}
