package io.sluicemq.store.disk;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** System calls of Linux for which Java has no API. Each returns false if it is unavailable or fails. */
final class LinuxFileCalls {

    private static final Logger LOG = LoggerFactory.getLogger(LinuxFileCalls.class);

    private static final int O_WRONLY = 1;
    private static final int SYNC_FILE_RANGE_WRITE = 2;

    /** Without native access, the JVM would print a warning into the output of an embedding application. */
    private static final boolean AVAILABLE = "Linux".equals(System.getProperty("os.name"))
            && ADDRESS.byteSize() == Long.BYTES
            && LinuxFileCalls.class.getModule().isNativeAccessEnabled();

    private LinuxFileCalls() {}

    /** Allocates a range of an existing file without writing it: {@code fallocate(2)}. */
    static boolean tryAllocate(Path file, long offset, long lengthBytes) {
        return call(file, descriptor -> (int) CLibrary.FALLOCATE.invokeExact(descriptor, 0, offset, lengthBytes));
    }

    /** Starts writing a modified range to the device, without making it durable: {@code sync_file_range(2)}. */
    static boolean tryStartWriteback(Path file, long offset, long lengthBytes) {
        return call(file, descriptor -> (int) CLibrary.SYNC_FILE_RANGE.invokeExact(
                descriptor, offset, lengthBytes, SYNC_FILE_RANGE_WRITE));
    }

    private interface Call {
        int invoke(int descriptor) throws Throwable;
    }

    private static boolean call(Path file, Call call) {
        if (!AVAILABLE) {
            return false;
        }
        try (Arena arena = Arena.ofConfined()) {
            int descriptor = (int) CLibrary.OPEN.invokeExact(arena.allocateFrom(file.toString()), O_WRONLY);
            if (descriptor < 0) {
                return false;
            }
            boolean succeeded = call.invoke(descriptor) == 0;
            return (int) CLibrary.CLOSE.invokeExact(descriptor) == 0 && succeeded;
        } catch (Throwable e) {
            LOG.debug("System call failed for {}: {}", file, e.toString());
            return false;
        }
    }

    /** Linked on first use. */
    private static final class CLibrary {
        static final MethodHandle OPEN = function("open", ADDRESS, JAVA_INT);
        static final MethodHandle FALLOCATE = function("fallocate", JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG);
        static final MethodHandle SYNC_FILE_RANGE =
                function("sync_file_range", JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT);
        static final MethodHandle CLOSE = function("close", JAVA_INT);

        @SuppressWarnings("restricted")
        private static MethodHandle function(String name, MemoryLayout... parameters) {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(
                    linker.defaultLookup().findOrThrow(name), FunctionDescriptor.of(JAVA_INT, parameters));
        }
    }
}
