package io.sluicemq.store;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The first block of a segment file, little-endian. The file name is the start position in 16 hex digits plus
 * {@code .log}. The file is preallocated with zeros or recycled, and records follow the header.
 *
 * <pre>
 *  0               8         12        16                    24                  40        44          4096
 *  +---------------+---------+---------+---------------------+-------------------+---------+--- - - - --+
 *  | "SLUICLOG"    | format  | 4096    | start position      | journal UUID      | CRC-32C | zeros      |
 *  +---------------+---------+---------+---------------------+-------------------+---------+--- - - - --+
 *
 *  format   {@value #FORMAT}, or {@value #RECYCLED_FORMAT} for a recycled file
 *  4096     header size, and the offset of the first record
 *  start    journal position of the first byte; file offset = position - start
 *  UUID     identical in all files of a journal; most significant half first
 *  CRC-32C  over bytes 0 to 40
 * </pre>
 *
 * <p>A recycled file continues with its previous start position at byte 44, and the CRC-32C of bytes 0 to 52.
 *
 * @param previousStart the start of the segment whose stale records fill the unwritten part, or {@link #NEW_FILE}
 */
record SegmentHeader(long start, UUID journalId, long previousStart) {

    static final int BYTES = 4096;
    static final int FORMAT = 3;
    static final int RECYCLED_FORMAT = 4;
    static final long NEW_FILE = -1;
    private static final byte[] MAGIC = "SLUICLOG".getBytes(StandardCharsets.US_ASCII);
    private static final String SUFFIX = ".log";
    private static final Pattern NAME = Pattern.compile("[0-7][0-9a-f]{15}\\.log");

    SegmentHeader(long start, UUID journalId) {
        this(start, journalId, NEW_FILE);
    }

    boolean isRecycled() {
        return previousStart != NEW_FILE;
    }

    static String fileName(long start) {
        return HexFormat.of().toHexDigits(start) + SUFFIX;
    }

    /** Parses the start position from a file name; returns -1 if it is not a segment name. */
    static long startOf(String fileName) {
        if (!NAME.matcher(fileName).matches()) {
            return -1;
        }
        return Long.parseLong(fileName.substring(0, 16), 16);
    }

    /** Folds the UUID into the 64-bit ID used in checksum masks. */
    static long maskOf(UUID journalId) {
        return journalId.getMostSignificantBits() ^ journalId.getLeastSignificantBits();
    }

    ByteBuffer encode() {
        ByteBuffer block = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        block.put(MAGIC).putInt(isRecycled() ? RECYCLED_FORMAT : FORMAT).putInt(BYTES).putLong(start);
        block.putLong(journalId.getMostSignificantBits()).putLong(journalId.getLeastSignificantBits());
        block.putInt(checksumOfPrefix(block));
        if (isRecycled()) {
            block.putLong(previousStart);
            block.putInt(checksumOfPrefix(block));
        }
        return block.clear();
    }

    private static int checksumOfPrefix(ByteBuffer block) {
        CRC32C crc = new CRC32C();
        crc.update(block.slice(0, block.position()));
        return (int) crc.getValue();
    }

    /**
     * Reads a file's header; returns null if it is corrupt.
     *
     * @throws UnsupportedJournalFormatException if it is intact, but has another format version
     */
    static @Nullable SegmentHeader readIfIntact(DiskFile file, String directory) throws IOException {
        return readIfIntact(file, directory, file.name());
    }

    static @Nullable SegmentHeader readIfIntact(DiskFile file, String directory, String name) throws IOException {
        ByteBuffer block = ByteBuffer.allocate(BYTES);
        file.read(block, 0);
        if (!block.slice(0, MAGIC.length).equals(ByteBuffer.wrap(MAGIC))) {
            return null;
        }
        try {
            return decode(block.flip(), directory, name);
        } catch (CorruptJournalException e) {
            return null;
        }
    }

    /**
     * Decodes the first {@value #BYTES} bytes of a file.
     *
     * @throws UnsupportedJournalFormatException if the magic bytes or the format version are wrong
     * @throws CorruptJournalException if the header is truncated or corrupt
     */
    static SegmentHeader decode(ByteBuffer block, String directory, String file)
            throws UnsupportedJournalFormatException, CorruptJournalException {
        ByteBuffer in = block.slice().order(ByteOrder.LITTLE_ENDIAN);
        byte[] magic = new byte[MAGIC.length];
        if (in.remaining() < BYTES) {
            throw new CorruptJournalException(directory, file, 0, "truncated segment header");
        }
        in.get(magic);
        if (!java.util.Arrays.equals(magic, MAGIC)) {
            throw new UnsupportedJournalFormatException(directory,
                    file + " is not a SluiceMQ journal segment" + CorruptJournalException.remedy(directory));
        }
        int format = in.getInt();
        int headerBytes = in.getInt();
        long start = in.getLong();
        UUID journalId = new UUID(in.getLong(), in.getLong());
        boolean intact = checksumOfPrefix(in) == in.getInt();
        long previousStart = NEW_FILE;
        if (format == RECYCLED_FORMAT) {
            previousStart = in.getLong();
            intact &= checksumOfPrefix(in) == in.getInt();
        } else if (intact && format != FORMAT) {
            throw new UnsupportedJournalFormatException(directory, file + " has format " + format
                    + ", but this version of SluiceMQ supports only formats " + FORMAT + " and " + RECYCLED_FORMAT
                    + (format < FORMAT ? ". " + UnsupportedJournalFormatException.EXPORT_ADVICE : ""));
        }
        if (!intact || headerBytes != BYTES || start != startOf(file)) {
            throw new CorruptJournalException(directory, file, 0, "invalid segment header");
        }
        return new SegmentHeader(start, journalId, previousStart);
    }

    /** Reads and decodes the header of the named segment. On a replica, the file itself may have another name. */
    static SegmentHeader read(DiskFile file, String directory, String name) throws IOException {
        ByteBuffer block = ByteBuffer.allocate(BYTES);
        file.read(block, 0);
        return decode(block.flip(), directory, name);
    }
}
