package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The checkpoint file format, little-endian. The name is {@code checkpoint-} plus the position in 16 hex digits. The
  * file is written with the suffix {@code .new}, synced and renamed, so a file with its final name is complete.
 *
 * <pre>
 *  0            8        12     16         24            32      48        52     64
 *  +------------+--------+------+----------+-------------+-------+---------+------+
 *  | "SLUICCKP" | format | 64   | position | replay from | UUID  | CRC-32C | 0    |  header
 *  +------------+--------+------+----------+-------------+-------+---------+------+
 *  | length (4, above 0) | checksum (4) | bytes                                   |  chunk, repeated
 *  +---------------------+--------------+-----------------------------------------+
 *  | 0 (4)               | checksum (4) | number of chunks (8)  | total bytes (8) |  trailer
 *  +---------------------+--------------+-----------------------+-----------------+
 *
 *  position     the checkpoint covers all records below this position
 *  replay from  position, or lower if compaction moved records that the checkpoint may not reflect
 *  CRC-32C      over bytes 0 to 48
 *  checksum     CRC-32C of the chunk plus its zero-based index; in the trailer, CRC-32C of the last 16 bytes
 * </pre>
 */
record CheckpointFile(String name, long position, long replayFrom, UUID journalId, long chunks, long sizeBytes) {

    static final int HEADER_BYTES = 64;
    static final int FORMAT = 1;
    static final String PREFIX = "checkpoint-";
    static final String TEMP_SUFFIX = ".new";
    static final int CHUNK_HEADER_BYTES = 8;
    static final int TRAILER_BYTES = 24;
    private static final byte[] MAGIC = "SLUICCKP".getBytes(StandardCharsets.US_ASCII);
    private static final int CRC_AT = 48;
    private static final int WINDOW_BYTES = 256 << 10;

    static String fileName(long position) {
        return PREFIX + String.format("%016x", position);
    }

    static long positionOf(String fileName) {
        return Long.parseLong(fileName.substring(PREFIX.length()), 16);
    }

    static boolean isName(String fileName) {
        return fileName.matches(PREFIX + "[0-7][0-9a-f]{15}");
    }

    static ByteBuffer encodeHeader(long position, long replayFrom, UUID journalId) {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        header.put(MAGIC).putInt(FORMAT).putInt(HEADER_BYTES).putLong(position).putLong(replayFrom);
        header.putLong(journalId.getMostSignificantBits()).putLong(journalId.getLeastSignificantBits());
        header.putInt(crcOf(header.duplicate().flip()));
        return header.clear();
    }

    static ByteBuffer encodeChunkHeader(ByteBuffer chunk, long number) {
        return ByteBuffer.allocate(CHUNK_HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN)
                .putInt(chunk.remaining())
                .putInt(crcOf(chunk) + (int) number)
                .flip();
    }

    static ByteBuffer encodeTrailer(long chunks, long bytes) {
        ByteBuffer end = ByteBuffer.allocate(TRAILER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        end.putLong(8, chunks).putLong(16, bytes);
        end.putInt(4, crcOf(end.duplicate().position(8)));
        return end;
    }

    private static int crcOf(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }

    /**
     * Reads and verifies a checkpoint, passing each chunk to the consumer. Returns null if the file is corrupt.
     *
     * @throws UnsupportedJournalFormatException if the format version is unsupported
     */
    static @Nullable CheckpointFile read(Disk disk, String name, Consumer<ByteBuffer> consumer) throws IOException {
        try (DiskFile file = disk.openReadOnly(name)) {
            return read(file, disk.location(), name, consumer);
        }
    }

    static @Nullable CheckpointFile read(DiskFile file, String directory, String name, Consumer<ByteBuffer> consumer)
            throws IOException {
        long size = file.sizeBytes();
        BufferedInput in = new BufferedInput(file, size);
        ByteBuffer header = in.take(HEADER_BYTES);
        if (header == null) {
            return null;
        }
        byte[] magic = new byte[MAGIC.length];
        header.get(magic);
        int format = header.getInt();
        header.getInt();
        long position = header.getLong();
        long replayFrom = header.getLong();
        UUID journalId = new UUID(header.getLong(), header.getLong());
        if (!java.util.Arrays.equals(magic, MAGIC)
                || header.getInt() != crcOf(header.duplicate().position(0).limit(CRC_AT))
                || !name.equals(fileName(position))) {
            return null;
        }
        if (format != FORMAT) {
            throw new UnsupportedJournalFormatException(directory, name + " has format " + format
                    + ", but this version of SluiceMQ supports only format " + FORMAT);
        }
        long chunks = 0;
        long bytes = 0;
        while (true) {
            ByteBuffer start = in.take(CHUNK_HEADER_BYTES);
            if (start == null) {
                return null;
            }
            int length = start.getInt();
            int checksum = start.getInt();
            if (length == 0) {
                ByteBuffer end = in.take(TRAILER_BYTES - CHUNK_HEADER_BYTES);
                boolean intact = end != null && crcOf(end) == checksum && end.getLong() == chunks
                        && end.getLong() == bytes;
                return intact ? new CheckpointFile(name, position, replayFrom, journalId, chunks, size) : null;
            }
            ByteBuffer chunk = length < 0 ? null : in.take(length);
            if (chunk == null || crcOf(chunk) + (int) chunks != checksum) {
                return null;
            }
            consumer.accept(chunk);
            chunks++;
            bytes += length;
        }
    }

    private static final class BufferedInput {

        private final DiskFile file;
        private final long size;
        private long offset;
        private ByteBuffer window = ByteBuffer.allocate(0);

        BufferedInput(DiskFile file, long size) {
            this.file = file;
            this.size = size;
        }

        /** Returns the next bytes, valid until the next call, or null if the file is too short. */
        @Nullable
        ByteBuffer take(int bytes) throws IOException {
            if (window.remaining() < bytes) {
                offset -= window.remaining();
                if (size - offset < bytes) {
                    return null;
                }
                window = ByteBuffer.allocate((int) Math.min(Math.max(bytes, WINDOW_BYTES), size - offset));
                offset += file.read(window, offset);
                window.flip();
                if (window.remaining() < bytes) {
                    return null;
                }
            }
            ByteBuffer taken = window.slice(window.position(), bytes).order(ByteOrder.LITTLE_ENDIAN);
            window.position(window.position() + bytes);
            return taken;
        }
    }
}
