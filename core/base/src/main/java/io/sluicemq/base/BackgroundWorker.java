package io.sluicemq.base;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Runs work that would delay an event loop. The server supplies the threads, and a simulation runs it in turn. */
@FunctionalInterface
public interface BackgroundWorker {
    void execute(Runnable task);

    /** The task must use only thread-safe state, or state that no loop uses until the result is complete. */
    default <T> CompletableFuture<T> submit(Supplier<T> task) {
        return CompletableFuture.supplyAsync(task, this::execute);
    }
}
