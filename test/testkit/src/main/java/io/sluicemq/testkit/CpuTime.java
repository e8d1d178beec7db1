package io.sluicemq.testkit;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;

/** Checks the cost of work whose steps cannot be counted. Other processes do not add to a thread's CPU time. */
public final class CpuTime {

    private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

    private CpuTime() {}

    /** Runs the work on the calling thread, which must be a platform thread, and fails if it exceeds the limit. */
    public static void assertAtMost(Duration limit, Runnable work) {
        long start = THREADS.getCurrentThreadCpuTime();
        if (start < 0) {
            throw new IllegalStateException("the JVM does not measure the CPU time of " + Thread.currentThread());
        }
        work.run();
        Duration used = Duration.ofNanos(THREADS.getCurrentThreadCpuTime() - start);
        if (used.compareTo(limit) > 0) {
            throw new AssertionError("expected at most " + limit + " of CPU time, but the work used " + used);
        }
    }
}
