package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * The disk baseline: sequential writes, each followed by fdatasync. Like the journal, it overwrites a preallocated
 * file; the preallocation is not timed.
 */
record RawWriteWorkload(int blockBytes) implements DiskWorkload {

    private static final int FILE_BYTES = 64 << 20;

    @Override
    public String label() {
        return "raw writes, " + (blockBytes >> 10) + " KiB per sync";
    }

    @Override
    public double bytesPerSecond(Path directory, long nanos) throws IOException {
        ByteBuffer block = ByteBuffer.allocateDirect(blockBytes);
        try (FileChannel file = FileChannel.open(
                directory.resolve("bare"), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            for (long at = 0; at < FILE_BYTES; at += blockBytes) {
                write(file, block, at);
            }
            file.force(true);
            // Use random data; storage may optimize zeros away.
            new java.util.Random(1).ints(blockBytes / Integer.BYTES).forEach(block.clear()::putInt);
            long written = 0;
            long start = System.nanoTime();
            long end = start + nanos;
            while (written == 0 || written < MAX_BYTES && System.nanoTime() < end) {
                write(file, block, written % FILE_BYTES);
                file.force(false);
                written += blockBytes;
            }
            return written * 1e9 / (System.nanoTime() - start);
        }
    }

    private static void write(FileChannel file, ByteBuffer block, long at) throws IOException {
        block.clear();
        while (block.hasRemaining()) {
            file.write(block, at + block.position());
        }
    }
}
