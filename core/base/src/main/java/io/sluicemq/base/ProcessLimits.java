package io.sluicemq.base;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.OperatingSystemMXBean;
import com.sun.management.VMOption;
import java.lang.management.ManagementFactory;
import org.jspecify.annotations.Nullable;

/**
 * The input of a {@link ProcessMemoryPlan}.
 *
 * @param totalBytes the memory of the container or machine, or {@code -XX:MaxRAM} if that is less
 * @param heapBytes the maximum heap
 * @param maxDirectBytes {@code -XX:MaxDirectMemorySize}, or 0 for its default, which is the size of the heap
 * @param processors the processors that the JVM sees
 */
public record ProcessLimits(long totalBytes, long heapBytes, long maxDirectBytes, int processors) {

    /** Read once, because the heap cannot follow a container that is resized. */
    private static final ProcessLimits CURRENT = read();

    /** Returns the limits of this JVM. */
    public static ProcessLimits current() {
        return CURRENT;
    }

    /** Returns the limits of a JVM with this one's options and, unless they size the heap, with the planned heap. */
    public static ProcessLimits forLaunch() {
        if (isSet("MaxHeapSize") || isSet("MaxRAMPercentage")) {
            return CURRENT;
        }
        return CURRENT.resized(CURRENT.totalBytes, Math.max(ProcessMemoryPlan.defaultHeapBytes(CURRENT.totalBytes),
                bytes("InitialHeapSize", 0)));
    }

    ProcessLimits resized(long total, long heap) {
        return new ProcessLimits(total, heap, maxDirectBytes, processors);
    }

    long directLimitBytes() {
        return maxDirectBytes == 0 ? heapBytes : maxDirectBytes;
    }

    private static ProcessLimits read() {
        long physical = ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getTotalMemorySize();
        // With the serial collector, maxMemory omits a survivor space.
        return new ProcessLimits(Math.min(physical, bytes("MaxRAM", physical)),
                bytes("MaxHeapSize", Runtime.getRuntime().maxMemory()), bytes("MaxDirectMemorySize", 0),
                Runtime.getRuntime().availableProcessors());
    }

    private static boolean isSet(String name) {
        return find(name) instanceof VMOption option && option.getOrigin() != VMOption.Origin.ERGONOMIC;
    }

    private static long bytes(String name, long fallback) {
        return find(name) instanceof VMOption option ? Long.parseLong(option.getValue()) : fallback;
    }

    /** Returns null if the option has its built-in default, or if this JVM does not know it. */
    private static @Nullable VMOption find(String name) {
        try {
            HotSpotDiagnosticMXBean jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
            VMOption option = jvm == null ? null : jvm.getVMOption(name);
            return option == null || option.getOrigin() == VMOption.Origin.DEFAULT ? null : option;
        } catch (IllegalArgumentException unknown) {
            return null;
        }
    }
}
