package io.sluicemq.transport;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Reports whether the machine, or the broker's container, is short of CPU time. The load is sampled on demand and off
 * the event loops, because sampling reads files. Thread-safe.
 */
final class CpuLoadMonitor {

    /** Linux accounts CPU time in ticks of 10 ms, so shorter samples are too coarse. */
    private static final long SAMPLE_NANOS = 250_000_000;

    private static final double HIGH_WATERMARK = 0.85;

    /**
     * Lower, because read coalescing reduces the load that enabled it. A half-idle machine can report two thirds,
     * because Linux samples busy time at timer ticks, with which a periodic load may be in phase.
     */
    private static final double LOW_WATERMARK = 0.7;

    private final AtomicBoolean sampling = new AtomicBoolean();
    private volatile long sampledAt = System.nanoTime() - SAMPLE_NANOS;
    private volatile boolean saturated;
    private boolean wasHigh; // guarded by `sampling`

    /** Returns the result of the latest sample, and requests a new one if it is outdated. Never blocks. */
    boolean isSaturated() {
        if (System.nanoTime() - sampledAt >= SAMPLE_NANOS && sampling.compareAndSet(false, true)) {
            CompletableFuture.runAsync(this::sample);
        }
        return saturated;
    }

    /**
     * Adds a sample and returns the new state. A single high sample is ignored, because a burst such as a JIT
     * compilation would otherwise raise the latency for a second.
     *
     * @param load from 0 to 1, or negative if the platform does not report it
     */
    boolean update(double load) {
        boolean high = load >= HIGH_WATERMARK;
        saturated = load < 0 || (saturated ? load >= LOW_WATERMARK : high && wasHigh);
        wasHigh = high;
        return saturated;
    }

    private void sample() {
        update(ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getCpuLoad());
        sampledAt = System.nanoTime();
        sampling.set(false);
    }
}
