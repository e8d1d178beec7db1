package io.sluicemq.testkit;

import io.sluicemq.base.DeferredLoopWork;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.TaskFailureHandler;
import java.util.concurrent.LinkedBlockingQueue;

/** An event loop on a real thread, for concurrency tests. Timers are not supported. */
public final class ThreadLoop implements Loop {

    private static final Runnable END = () -> {};

    private final int index;
    private final Thread thread;
    private final LoopTimeScheduler scheduler = new LoopTimeScheduler(this);
    private final TaskFailureHandler failures = new TaskFailureHandler();
    private final LinkedBlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
    private final DeferredLoopWork iteration =
            new DeferredLoopWork(this, () -> {}, failures::runGuarded, DeferredLoopWork.BatchSender.QUEUED);

    public ThreadLoop(int index) {
        this.index = index;
        this.thread = Thread.ofPlatform().name("loop-" + index).daemon().start(this::run);
    }

    private void run() {
        try {
            while (true) {
                Runnable task = tasks.take();
                while (task != null) {
                    if (task == END) {
                        return;
                    }
                    failures.runGuarded(task);
                    task = tasks.poll();
                }
                iteration.end();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    public TaskFailureHandler failures() {
        return failures;
    }

    /** Stops the loop after all submitted tasks have run. */
    public void close() throws InterruptedException {
        tasks.add(END);
        thread.join();
    }

    @Override
    public int index() {
        return index;
    }

    @Override
    public boolean isCurrent() {
        return Thread.currentThread() == thread;
    }

    @Override
    public void execute(Runnable task) {
        tasks.add(task);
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
        throw new UnsupportedOperationException();
    }

    @Override
    public LoopTimeScheduler timeScheduler() {
        return scheduler;
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public long currentTimeMillis() {
        return System.currentTimeMillis();
    }
}
