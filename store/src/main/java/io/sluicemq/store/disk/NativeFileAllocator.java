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

/** Calls Linux's {@code fallocate(2)}, for which Java has no API. */
final class NativeFileAllocator {

    private static final Logger LOG = LoggerFactory.getLogger(NativeFileAllocator.class);

    private static final int O_WRONLY = 1;

    /** Without native access, the JVM would print a warning into the output of an embedding application. */
    private static final boolean AVAILABLE = "Linux".equals(System.getProperty("os.name"))
            && ADDRESS.byteSize() == Long.BYTES
            && NativeFileAllocator.class.getModule().isNativeAccessEnabled();

    private NativeFileAllocator() {}

    /** Allocates a range of an existing file without writing it. Returns false if that fails for any reason. */
    static boolean tryAllocate(Path file, long offset, long lengthBytes) {
        if (!AVAILABLE) {
            return false;
        }
        try (Arena arena = Arena.ofConfined()) {
            int descriptor = (int) CLibrary.OPEN.invokeExact(arena.allocateFrom(file.toString()), O_WRONLY);
            if (descriptor < 0) {
                return false;
            }
            boolean allocated = (int) CLibrary.FALLOCATE.invokeExact(descriptor, 0, offset, lengthBytes) == 0;
            return (int) CLibrary.CLOSE.invokeExact(descriptor) == 0 && allocated;
        } catch (Throwable e) {
            LOG.debug("Cannot call fallocate for {}: {}", file, e.toString());
            return false;
        }
    }

    /** Linked on first use. */
    private static final class CLibrary {
        static final MethodHandle OPEN = function("open", ADDRESS, JAVA_INT);
        static final MethodHandle FALLOCATE = function("fallocate", JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG);
        static final MethodHandle CLOSE = function("close", JAVA_INT);

        @SuppressWarnings("restricted")
        private static MethodHandle function(String name, MemoryLayout... parameters) {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(
                    linker.defaultLookup().findOrThrow(name), FunctionDescriptor.of(JAVA_INT, parameters));
        }
    }
}
