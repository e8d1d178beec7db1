package io.sluicemq.store;

import java.lang.invoke.VarHandle;
import java.util.concurrent.locks.LockSupport;

/** Runs each worker on its own daemon thread. Thread-safe. */
public final class ThreadWorkerScheduler implements JournalWorkerScheduler {

    private final String prefix;

    /** @param prefix the thread name prefix */
    public ThreadWorkerScheduler(String prefix) {
        this.prefix = prefix;
    }

    @Override
    public Worker start(String name, Step step) {
        ThreadWorker worker = new ThreadWorker(prefix + name, step);
        worker.thread.start();
        return worker;
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    /** Only a pausing thread is unparked, so waking a busy worker costs a single volatile write. */
    private static final class ThreadWorker implements Worker, Runnable {

        private final Step step;
        private final Thread thread;
        private volatile boolean woken;
        private volatile boolean pausing;

        ThreadWorker(String name, Step step) {
            this.step = step;
            this.thread = Thread.ofPlatform().name(name).daemon().unstarted(this);
        }

        @Override
        public void run() {
            while (true) {
                woken = false;
                VarHandle.fullFence(); // the step must see all writes that preceded the wake-up just cleared
                long pauseNanos = step.run();
                if (pauseNanos < 0) {
                    return;
                }
                if (pauseNanos > 0) {
                    pause(pauseNanos);
                }
            }
        }

        private void pause(long nanos) {
            pausing = true;
            long end = System.nanoTime() + nanos;
            while (!woken) {
                if (nanos == UNTIL_WOKEN) {
                    LockSupport.park(this);
                } else {
                    long left = end - System.nanoTime();
                    if (left <= 0) {
                        break;
                    }
                    LockSupport.parkNanos(this, left);
                }
            }
            pausing = false;
        }

        @Override
        public void wake() {
            woken = true;
            if (pausing) {
                LockSupport.unpark(thread);
            }
        }

        @Override
        public void awaitTermination() {
            boolean interrupted = false;
            while (thread.isAlive()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
