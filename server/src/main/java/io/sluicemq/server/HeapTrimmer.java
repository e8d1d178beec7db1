package io.sluicemq.server;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import javax.management.NotificationEmitter;

/**
 * Returns unused heap to the operating system while the broker is busy. G1 in Java 25 grows a small heap whenever
 * pauses take more than 1% of the time, but shrinks it only in a marking cycle, which a mostly empty heap never starts.
 * This class starts such a cycle. Its state is confined to the JVM's notification thread.
 */
public final class HeapTrimmer {

    /** Set by {@code bin/sluicemq} together with the JVM options that this class depends on. */
    private static final String ENABLED_PROPERTY = "sluicemq.trimHeap";

    /** The allocation rate grows with the processors, so the heap must too, or collections become too frequent. */
    private static final long BYTES_PER_PROCESSOR = 24 << 20;

    private static final long MIN_GROWTH_BYTES = 4 << 20;
    private static final int MIN_FREE_PERCENT = 40;
    private static final int MAX_FREE_PERCENT = 99;
    private static final long MIN_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Limits the cycles to 5% of the time, however large the heap is. */
    private static final int INTERVAL_PER_CYCLE = 20;

    private final HotSpotDiagnosticMXBean jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    private final long floorBytes = BYTES_PER_PROCESSOR * Runtime.getRuntime().availableProcessors();
    private long trimmedBytes = floorBytes;
    private long notBeforeNanos = System.nanoTime();

    private HeapTrimmer() {}

    /** Does nothing unless the JVM was started with the heap options of {@code bin/sluicemq}. */
    public static void install() {
        if (!Boolean.getBoolean(ENABLED_PROPERTY)) {
            return;
        }
        HeapTrimmer trimmer = new HeapTrimmer();
        for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
            // On a small machine the JVM selects the serial collector, whose explicit collections are not concurrent.
            if (collector.getName().equals("G1 Young Generation")) {
                ((NotificationEmitter) collector).addNotificationListener((_, _) -> trimmer.onCollected(), null, null);
            }
        }
    }

    private void onCollected() {
        Runtime heap = Runtime.getRuntime();
        long start = System.nanoTime();
        trimmedBytes = Math.max(floorBytes, Math.min(trimmedBytes, heap.totalMemory()));
        if (start - notBeforeNanos >= 0 && heap.totalMemory() > trimmedBytes + MIN_GROWTH_BYTES) {
            int percent = maxFreePercent(heap.totalMemory() - heap.freeMemory(), floorBytes);
            jvm.setVMOption("MaxHeapFreeRatio", Integer.toString(percent));
            System.gc();
            long end = System.nanoTime();
            notBeforeNanos = end + Math.max(MIN_INTERVAL_NANOS, INTERVAL_PER_CYCLE * (end - start));
            trimmedBytes = heap.totalMemory();
        }
    }

    /** Returns the free share that keeps the heap near the floor, if its use doubles during the cycle. */
    static int maxFreePercent(long usedBytes, long floorBytes) {
        return Math.clamp(100 - 200 * usedBytes / floorBytes, MIN_FREE_PERCENT, MAX_FREE_PERCENT);
    }
}
