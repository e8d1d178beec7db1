package io.sluicemq.store.disk;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/** An open file of a {@link Disk}. Threads may access disjoint ranges concurrently. */
public interface DiskFile extends Closeable {

    /** The fill of an unreadable sector. It is not zero, which would look like space that was never written. */
    byte UNREADABLE_BYTE = (byte) 0xFF;

    String name();

    long sizeBytes() throws IOException;

    /** Writes all remaining bytes. They are visible immediately but durable only after {@link #sync}. */
    void write(ByteBuffer source, long offset) throws IOException;

    /** Like {@link #write}, with the hint that a sync follows. The device may start writing large data early. */
    default void writeBeforeSync(ByteBuffer source, long offset) throws IOException {
        write(source, offset);
    }

    /**
     * Like {@link #writeBeforeSync}, but may return before the bytes are visible. It has copied them by then. Writes
     * complete in the order of the calls.
     */
    default CompletableFuture<Void> writeAsync(ByteBuffer source, long offset) throws IOException {
        writeBeforeSync(source, offset);
        return CompletableFuture.completedFuture(null);
    }

    /**
     * Reads until {@code target} is full or the file ends; returns the byte count. A bad sector of a working device reads
     * as {@link #UNREADABLE_BYTE}, so that the caller's checksum confines the damage.
     *
     * @throws IOException if the device fails as a whole
     */
    int read(ByteBuffer target, long offset) throws IOException;

    /** Whether a {@link #read} of this instance has found a bad sector in the range. */
    default boolean isUnreadable(long offset, long lengthBytes) {
        return false;
    }

    /** Copies the first bytes of this file, or all if it is shorter, to the same offsets in {@code target}. */
    default void copyTo(DiskFile target, long lengthBytes) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(256 << 10);
        for (long offset = 0; offset < lengthBytes; offset += buffer.capacity()) {
            read(buffer.clear().limit((int) Math.min(buffer.capacity(), lengthBytes - offset)), offset);
            target.write(buffer.flip(), offset);
        }
    }

    /** Allocates the range on disk and fills it with zeros. */
    void allocateZeros(long offset, long lengthBytes) throws IOException;

    /**
     * Allocates a range beyond the end of the file, if possible without writing it. The range reads as zeros. Compared
     * with {@link #allocateZeros}, this saves disk bandwidth, but each sync of the range also updates metadata.
     */
    default void reserve(long offset, long lengthBytes) throws IOException {
        allocateZeros(offset, lengthBytes);
    }

    /**
     * Writes {@code keptBytes} again as they read now, and zeros to the {@code erasedBytes} after them, so that the next
     * {@link #sync} covers both even if an earlier one failed. Erased bytes read as zeros only once the device has them.
     * The range must exist, and nothing else may write to the file meanwhile. The default suits a file without a cache.
     */
    default void rewrite(long offset, long keptBytes, long erasedBytes) throws IOException {
        if (erasedBytes > 0) {
            allocateZeros(offset + keptBytes, erasedBytes);
        }
    }

    /** Blocks until all earlier writes are durable. */
    void sync() throws IOException;
}
