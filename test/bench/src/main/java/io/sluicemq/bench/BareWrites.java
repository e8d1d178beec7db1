package io.sluicemq.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * The disk baseline: sequential writes, each followed by fdatasync. Like the journal, it overwrites a preallocated
 * file; the preallocation is not timed.
 */
record BareWrites(int pieceBytes) implements DiskLoad {

    private static final int FILE_BYTES = 64 << 20;

    @Override
    public String label() {
        return "raw writes, " + (pieceBytes >> 10) + " KiB per sync";
    }

    @Override
    public double bytesPerSecond(Path folder, long nanos) throws IOException {
        ByteBuffer piece = ByteBuffer.allocateDirect(pieceBytes);
        try (FileChannel file = FileChannel.open(
                folder.resolve("bare"), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            for (long at = 0; at < FILE_BYTES; at += pieceBytes) {
                write(file, piece, at);
            }
            file.force(true);
            // Use random data; storage may optimize zeros away.
            new java.util.Random(1).ints(pieceBytes / Integer.BYTES).forEach(piece.clear()::putInt);
            long written = 0;
            long start = System.nanoTime();
            long end = start + nanos;
            while (written < MAX_BYTES && System.nanoTime() < end) {
                write(file, piece, written % FILE_BYTES);
                file.force(false);
                written += pieceBytes;
            }
            return written * 1e9 / (System.nanoTime() - start);
        }
    }

    private static void write(FileChannel file, ByteBuffer piece, long at) throws IOException {
        piece.clear();
        while (piece.hasRemaining()) {
            file.write(piece, at + piece.position());
        }
    }
}
