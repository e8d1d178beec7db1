package io.sluicemq.base;

import org.jspecify.annotations.Nullable;

/**
 * A reference to an immutable snapshot with one writer and many readers. Writes before {@link #publish} are visible to
 * any thread that reads the new value.
 */
public final class SnapshotRef<T extends @Nullable Object> {

    private volatile T value;

    public SnapshotRef(T initial) {
        value = initial;
    }

    public T get() {
        return value;
    }

    /** Replaces the snapshot. Only its one writer may call this. */
    public void publish(T next) {
        value = next;
    }
}
