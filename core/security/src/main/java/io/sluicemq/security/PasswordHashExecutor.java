package io.sluicemq.security;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Hashes passwords for this broker's logins at other brokers. The queue is bounded so that they finish in time. */
final class PasswordHashExecutor implements AutoCloseable {

    /** One hash takes a few hundred milliseconds. */
    private static final int MAX_QUEUED_PER_THREAD = 32;

    private static final long IDLE_SECONDS = 10;

    private final Executor threads;
    private final Runnable shutdown;

    PasswordHashExecutor() {
        this(pool(Math.max(1, Runtime.getRuntime().availableProcessors() / 2)));
    }

    private PasswordHashExecutor(ThreadPoolExecutor pool) {
        this(pool, pool::shutdownNow);
    }

    /** {@code threads} must reject tasks when it is saturated. */
    PasswordHashExecutor(Executor threads, Runnable shutdown) {
        this.threads = threads;
        this.shutdown = shutdown;
    }

    private static ThreadPoolExecutor pool(int threads) {
        var pool = new ThreadPoolExecutor(
                threads, threads, IDLE_SECONDS, TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(threads * MAX_QUEUED_PER_THREAD),
                Thread.ofPlatform().daemon().name("sluicemq-login-", 0).factory());
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    /** Submits a task; returns false if the queue is full. */
    boolean tryRun(Runnable task) {
        try {
            threads.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /** Discards queued tasks. */
    @Override
    public void close() {
        shutdown.run();
    }
}
