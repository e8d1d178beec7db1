package io.sluicemq.store;

import java.util.concurrent.CompletableFuture;

/** Runs the journal's background workers. Simulations substitute a single thread and a virtual clock. */
public interface JournalWorkerScheduler {

    /** Step result: pause until {@link Worker#wake}. */
    long UNTIL_WOKEN = Long.MAX_VALUE;

    /** Step result: stop the worker. */
    long TERMINATED = -1;

    /** A short unit of work, run repeatedly by one thread. May block on disk I/O. */
    @FunctionalInterface
    interface Step {
        /** Returns the nanoseconds to pause (0 for none), {@link #UNTIL_WOKEN} or {@link #TERMINATED}. */
        long run();
    }

    /** A handle to a running worker. */
    interface Worker {
        /** Ends the current or next pause. Thread-safe, and cheap if the worker is busy. */
        void wake();

        /** Blocks until the step returns {@link JournalWorkerScheduler#TERMINATED}. Must not be called on an event loop. */
        void awaitTermination();
    }

    Worker start(String name, Step step);

    /** Monotonic time in nanoseconds. */
    long nanoTime();

    /** Blocks the calling step until the future completes. A simulation runs other work meanwhile. */
    default void await(CompletableFuture<?> future) {
        future.join();
    }
}
