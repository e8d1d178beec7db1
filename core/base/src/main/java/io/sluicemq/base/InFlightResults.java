package io.sluicemq.base;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets concurrent users share the result of one asynchronous task per key. The task and its result exist from the first
 * {@link #acquire} until the last release. Thread-safe.
 */
public final class InFlightResults<K, V> {

    private final Map<K, Entry> entries = new HashMap<>();

    /** Starts a task. The methods of a task run under the lock, so they may only hand work to an event loop. */
    public interface Task<V> {
        /** Returns the action that cancels the task or frees its result. */
        Runnable start(Consumer<V> onResult);
    }

    private final class Entry {
        final Set<Consumer<V>> users = new LinkedHashSet<>();
        Runnable close = () -> {};
        @Nullable
        V result;
    }

    /**
     * Starts the task unless the key has one.
     *
     * @param user receives the result on any thread and under the lock; a distinct object for each call
     * @return the action that releases the result, which may be run repeatedly
     */
    public synchronized Runnable acquire(K key, Task<V> task, Consumer<V> user) {
        Entry entry = entries.computeIfAbsent(key, _ -> new Entry());
        entry.users.add(user);
        if (entry.result != null) {
            user.accept(entry.result);
        } else if (entry.users.size() == 1) {
            entry.close = task.start(result -> complete(entry, result));
        }
        return () -> release(key, entry, user);
    }

    private synchronized void complete(Entry entry, V result) {
        entry.result = result;
        entry.users.forEach(user -> user.accept(result));
    }

    private synchronized void release(K key, Entry entry, Consumer<V> user) {
        if (entry.users.remove(user) && entry.users.isEmpty()) {
            entries.remove(key);
            entry.close.run();
        }
    }
}
