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
  * {@code .log}. The file is preallocated with zeros, and records follow the header.
 *
 * <pre>
 *  0               8         12        16                    24                  40        44          4096
 *  +---------------+---------+---------+---------------------+-------------------+---------+--- - - - --+
 *  | "SLUICLOG"    | format  | 4096    | start position      | journal UUID      | CRC-32C | zeros      |
 *  +---------------+---------+---------+---------------------+-------------------+---------+--- - - - --+
 *
 *  format   {@value #FORMAT}
 *  4096     header size, and the offset of the first record
 *  start    journal position of the first byte; file offset = position - start
 *  UUID     identical in all files of a journal; most significant half first
 *  CRC-32C  over bytes 0 to 40
 * </pre>
 */
record SegmentHeader(long start, UUID journalId) {

    static final int BYTES = 4096;
    static final int FORMAT = 1;
    private static final byte[] MAGIC = "SLUICLOG".getBytes(StandardCharsets.US_ASCII);
    private static final int CRC_AT = 40;
    private static final String SUFFIX = ".log";
    private static final Pattern NAME = Pattern.compile("[0-7][0-9a-f]{15}\\.log");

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
        block.put(MAGIC).putInt(FORMAT).putInt(BYTES).putLong(start);
        block.putLong(journalId.getMostSignificantBits()).putLong(journalId.getLeastSignificantBits());
        CRC32C crc = new CRC32C();
        crc.update(block.array(), 0, CRC_AT);
        block.putInt((int) crc.getValue());
        return block.clear();
    }

    /**
     * Reads a file's header; returns null if it is corrupt.
     *
     * @throws UnsupportedJournalFormatException if it is intact, but has another format version
     */
    static @Nullable SegmentHeader readIfIntact(DiskFile file, String directory) throws IOException {
        ByteBuffer block = ByteBuffer.allocate(BYTES);
        file.read(block, 0);
        if (!block.slice(0, MAGIC.length).equals(ByteBuffer.wrap(MAGIC))) {
            return null;
        }
        try {
            return decode(block.flip(), directory, file.name());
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
        ByteBuffer in = block.duplicate().order(ByteOrder.LITTLE_ENDIAN);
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
        CRC32C crc = new CRC32C();
        crc.update(block.duplicate().limit(block.position() + CRC_AT));
        boolean intact = in.getInt() == (int) crc.getValue();
        if (intact && format != FORMAT) {
            throw new UnsupportedJournalFormatException(directory, file + " has format " + format
                    + ", but this version of SluiceMQ supports only format " + FORMAT);
        }
        if (!intact || headerBytes != BYTES || start != startOf(file)) {
            throw new CorruptJournalException(directory, file, 0, "invalid segment header");
        }
        return new SegmentHeader(start, journalId);
    }

    /** Reads and decodes the header of the named segment. On a replica, the file itself may have another name. */
    static SegmentHeader read(DiskFile file, String directory, String name) throws IOException {
        ByteBuffer block = ByteBuffer.allocate(BYTES);
        file.read(block, 0);
        return decode(block.flip(), directory, name);
    }
}
