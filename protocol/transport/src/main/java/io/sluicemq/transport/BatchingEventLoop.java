package io.sluicemq.transport;

import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.util.concurrent.RejectedExecutionHandlers;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The Netty event loop of a {@link NettyLoop}. It coalesces reads, can defer end-of-iteration work until after the next I/O
 * poll, and runs a small batch for an idle loop itself instead of waking that loop's thread.
 */
final class BatchingEventLoop extends SingleThreadIoEventLoop {

    /** The maximum time spent on tasks between I/O polls. */
    private static final long TASK_QUANTUM_MILLIS = 2;

    /** A wake-up costs about as much CPU time as this many items, so larger batches are worth running in parallel. */
    private static final int MAX_BORROWED_ITEMS = 32;

    /** Enough for a batch, the responses of a third loop, and the end of the iteration after each. */
    private static final int MAX_BORROWED_TASKS = 4;

    private static final Runnable WAKE_UP = () -> {};

    /** A batch that a borrowing thread may run. */
    private record SmallBatch(Runnable items) implements Runnable {
        @Override
        public void run() {
            items.run();
        }
    }

    final SocketReadCoalescer coalescer;
    private final LoopOwnership ownership;

    private Runnable end = () -> {};
    private boolean endPostponed;
    private long taskDeadlineNanos;

    /** The tasks that were waiting after the last I/O poll and have not run yet; negative until counted. */
    private int earlierTasks;

    BatchingEventLoop(IoEventLoopGroup group, Executor executor, IoHandlerFactory handlers,
            SocketReadCoalescer coalescer, LoopOwnership ownership) {
        super(group, executor, ownership.observe(handlers), Integer.MAX_VALUE, RejectedExecutionHandlers.reject(),
                TASK_QUANTUM_MILLIS);
        this.coalescer = coalescer;
        this.ownership = ownership;
    }

    /** Sets the task that ends an iteration. Call once, before the loop has work. */
    void onEnd(Runnable task) {
        end = task;
    }

    void endAfterTasks() {
        execute(end);
    }

    void endAfterIo() {
        endPostponed = true;
    }

    @Override
    public boolean inEventLoop(Thread thread) {
        Thread borrower = ownership.borrower();
        return borrower == null ? super.inEventLoop(thread) : borrower == thread;
    }

    /** Passes a batch of {@code size} items to another loop. Call on this loop only. */
    void send(BatchingEventLoop target, Runnable items, int size) {
        if (size > MAX_BORROWED_ITEMS) {
            target.execute(items);
        } else if (ownership.tryBorrow(target.ownership)) {
            runForIdleLoop(target, new SmallBatch(items));
        } else {
            target.execute(new SmallBatch(items));
        }
    }

    private void runForIdleLoop(BatchingEventLoop target, SmallBatch batch) {
        boolean workRemains = true;
        try {
            workRemains = target.runBorrowed(batch);
        } finally {
            ownership.giveBack(target.ownership);
            if (workRemains) {
                target.execute(WAKE_UP);
            }
        }
    }

    /**
     * Runs a batch and what follows from it, and returns whether this loop's own thread must wake up. Other tasks are left to
     * that thread: they may be long, or register a socket under a descriptor for which it has already polled an event.
     */
    private boolean runBorrowed(SmallBatch batch) {
        long deadline = nextScheduledTaskDeadlineNanos();
        execute(batch);
        for (int i = 0; i < MAX_BORROWED_TASKS && (peekTask() == end || peekTask() instanceof SmallBatch); i++) {
            safeExecute(super.pollTask());
        }
        long next = nextScheduledTaskDeadlineNanos();
        return hasTasks() || (next != -1 && (deadline == -1 || next < deadline));
    }

    /** Prevents a blocking poll while end-of-iteration work is deferred. */
    @Override
    protected boolean hasTasks() {
        return endPostponed || super.hasTasks();
    }

    @Override
    protected boolean runAllTasks(long timeoutNanos) {
        taskDeadlineNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TASK_QUANTUM_MILLIS);
        earlierTasks = -1;
        return super.runAllTasks(timeoutNanos);
    }

    /**
     * Netty checks the quantum only after every 64 tasks, so work that yields by queuing its next slice would run 64 slices
     * without an I/O poll. Earlier tasks and the final flush are exempt, so sockets cannot starve them.
     */
    @Override
    protected @Nullable Runnable pollTask() {
        if (earlierTasks < 0) {
            earlierTasks = pendingTasks();
        }
        if (earlierTasks > 0) {
            earlierTasks--;
        } else if (peekTask() != end && System.nanoTime() - taskDeadlineNanos > 0) {
            return null;
        }
        return super.pollTask();
    }

    /** May sleep before polling, to coalesce reads. Tasks and timers wait meanwhile, so delays are short. */
    @Override
    protected int runIo() {
        if (!hasTasks()) {
            long delay = coalescer.nextDelayNanos(System.nanoTime());
            if (delay > 0) {
                LockSupport.parkNanos(delay);
            }
        }
        int handled = super.runIo();
        if (endPostponed) {
            endPostponed = false;
            execute(end);
        }
        return handled;
    }
}
