package io.sluicemq.transport;

import io.netty.channel.EventLoop;
import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.RejectedExecutionHandlers;
import io.netty.util.concurrent.ScheduledFuture;
import io.sluicemq.base.DeferredLoopWork;
import io.sluicemq.base.Loop;
import io.sluicemq.base.TaskFailureHandler;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link Loop} backed by a Netty event loop. An iteration handles ready sockets, then tasks and timers, then the
 * end-of-iteration work. That work is itself a task, queued on first use, so tasks that keep arriving cannot prolong
 * the iteration.
 *
 * <p>Invariant: work requested while an iteration is ending is queued only after the next I/O poll.
 */
final class NettyLoop implements Loop {

    private static final Logger LOG = LoggerFactory.getLogger(NettyLoop.class);

    private final int index;
    private final BatchingEventLoop eventLoop;
    private final TaskFailureHandler failures;
    private final DeferredLoopWork iteration;
    private boolean ending;
    private long executed;

    NettyLoop(int index, BatchingEventLoop eventLoop, TaskFailureHandler failures) {
        this.index = index;
        this.eventLoop = eventLoop;
        this.failures = failures;
        this.iteration = new DeferredLoopWork(this, this::requestEnd, this::runGuarded);
        eventLoop.end = this::end;
    }

    @Override
    public int index() {
        return index;
    }

    @Override
    public boolean isCurrent() {
        return eventLoop.inEventLoop();
    }

    /**
     * {@inheritDoc}
     *
     * @throws RejectedExecutionException once the loops have been closed
     */
    @Override
    public void execute(Runnable task) {
        eventLoop.execute(() -> {
            executed++;
            runGuarded(task);
        });
    }

    /** The loops of a group stop one after another, so a last task may find that its target has terminated. */
    private void runGuarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            if (e instanceof RejectedExecutionException && isGroupStopping()) {
                LOG.debug("Event loop {} abandoned a task because another loop has shut down", index);
            } else {
                failures.record(e);
            }
        }
    }

    private boolean isGroupStopping() {
        return StreamSupport.stream(eventLoop.parent().spliterator(), false).anyMatch(EventExecutor::isShuttingDown);
    }

    @Override
    public void send(Loop target, Runnable item) {
        if (target == this) {
            item.run();
        } else {
            iteration.send(target, item);
        }
    }

    @Override
    public void atIterationEnd(Runnable hook) {
        iteration.atEnd(hook);
    }

    @Override
    public Timer schedule(long delayNanos, Runnable task) {
        assertCurrent();
        ScheduledFuture<?> future = eventLoop.schedule(() -> runGuarded(task), Math.max(0, delayNanos),
                TimeUnit.NANOSECONDS);
        return () -> future.cancel(false);
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public long currentTimeMillis() {
        return System.currentTimeMillis();
    }

    EventLoop eventLoop() {
        return eventLoop;
    }

    SocketReadCoalescer coalescer() {
        return eventLoop.coalescer;
    }

    TaskFailureHandler failures() {
        return failures;
    }

    /** Counts tasks run through {@link #execute}, an upper bound on wake-ups. Call on this loop only. */
    long executed() {
        return executed;
    }

    private void requestEnd() {
        if (ending) {
            eventLoop.endAfterIo();
        } else {
            eventLoop.execute(eventLoop.end);
        }
    }

    private void end() {
        ending = true;
        try {
            iteration.end();
        } catch (RejectedExecutionException e) {
            LOG.debug("Event loop {} dropped a task batch because the target loop has shut down", index);
        } finally {
            ending = false;
        }
    }

    /** Adds read coalescing, and can defer end-of-iteration work until after the next I/O poll. */
    static final class BatchingEventLoop extends SingleThreadIoEventLoop {

        /** The maximum time spent on tasks between I/O polls. */
        private static final long TASK_QUANTUM_MILLIS = 2;

        private Runnable end = () -> {};
        private final SocketReadCoalescer coalescer;
        private boolean endPostponed;
        private long taskDeadlineNanos;
        /** The tasks that were waiting after the last I/O poll and have not run yet; negative until counted. */
        private int earlierTasks;

        BatchingEventLoop(IoEventLoopGroup group, Executor executor, IoHandlerFactory handlers,
                SocketReadCoalescer coalescer) {
            super(
                    group,
                    executor,
                    handlers,
                    Integer.MAX_VALUE,
                    RejectedExecutionHandlers.reject(),
                    TASK_QUANTUM_MILLIS);
            this.coalescer = coalescer;
        }

        private void endAfterIo() {
            endPostponed = true;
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
         * Netty checks the quantum only after every 64 tasks, so work that yields by queuing its next slice would run
         * 64 slices without an I/O poll. Earlier tasks and the final flush are exempt, so sockets cannot starve them.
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
}
