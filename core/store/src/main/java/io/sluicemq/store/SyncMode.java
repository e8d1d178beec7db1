package io.sluicemq.store;

/** Determines when data is synced to disk and when it counts as {@link Journal#durable durable}. */
public sealed interface SyncMode {

    /** Data is durable once synced, so a confirmed message survives a power loss. */
    record Always() implements SyncMode {}

    /** Data is durable once written to the OS. A power loss can lose about the last {@code millis} milliseconds. */
    record Interval(long millis) implements SyncMode {
        public Interval {
            if (millis < 1) {
                throw new IllegalArgumentException("sync interval must be at least 1 ms, got " + millis);
            }
        }
    }

    /** Data is durable once written to the OS, which decides when to flush. Full segments are always synced. */
    record Os() implements SyncMode {}
}
