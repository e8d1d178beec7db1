package io.sluicemq.store;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Runs long searches of the journal one at a time, so that they delay no consumer's reads. Only damage causes them, so the
 * thread starts with the first one. Thread-safe.
 */
final class BackgroundReader implements Executor {

    private final JournalWorkerScheduler workers;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private JournalWorkerScheduler.@Nullable Worker worker;
    private volatile boolean closing;

    BackgroundReader(JournalWorkerScheduler workers) {
        this.workers = workers;
    }

    @Override
    public synchronized void execute(Runnable task) {
        if (!closing) {
            tasks.add(task);
            worker = worker == null ? workers.start("journal-background-reader", this::step) : worker;
            worker.wake();
        }
    }

    private long step() {
        if (!closing && tasks.poll() instanceof Runnable task) {
            task.run();
            return 0;
        }
        return closing ? JournalWorkerScheduler.TERMINATED : JournalWorkerScheduler.UNTIL_WOKEN;
    }

    /** Discards the tasks that have not started, and returns the worker if there is one. */
    synchronized JournalWorkerScheduler.@Nullable Worker close() {
        closing = true;
        return worker;
    }
}
