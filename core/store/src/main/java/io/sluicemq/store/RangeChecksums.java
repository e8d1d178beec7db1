package io.sluicemq.store;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * Computes the CRC-32C of any range of a file in near-constant time after one pass. Recovery searches client-controlled
 * bytes for records and must not read up to 64 MiB for every 8-byte candidate. Not thread-safe.
 *
 * <p>CRC is linear: a range's checksum follows from the prefix checksums at its two ends, with the first shifted by the
 * range's length (a polynomial multiplication). {@code sums[i]} covers the first {@code i} blocks from {@code start}.
 */
final class RangeChecksums {

    private static final int BLOCK_BYTES = 256;
    private static final int CHUNK_BYTES = 1 << 20;

    /** The CRC-32C polynomial, bit-reversed. */
    private static final int POLYNOMIAL = 0x82F63B78;

    private static final int ONE = 1 << 31;
    private static final int POWERS = 48;
    /** Element i is x^(2^i). */
    private static final int[] X_TO_2_TO = new int[POWERS];

    static {
        X_TO_2_TO[0] = 1 << 30;
        for (int i = 1; i < POWERS; i++) {
            X_TO_2_TO[i] = product(X_TO_2_TO[i - 1], X_TO_2_TO[i - 1]);
        }
    }

    private final DiskFile file;
    private final long start;
    private final long end;
    private final int[] sums;
    private final CRC32C crc = new CRC32C();
    private final ByteBuffer rest = ByteBuffer.allocate(BLOCK_BYTES);

    /** Reads the file from {@code start} to {@code end} or end of file. */
    RangeChecksums(DiskFile file, long start, long end) throws IOException {
        this.file = file;
        this.start = start;
        this.sums = new int[Math.toIntExact((end - start) / BLOCK_BYTES + 1)];
        ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
        long at = start;
        int blocks = 0;
        while (at < end) {
            chunk.clear().limit((int) Math.min(CHUNK_BYTES, end - at));
            int count = file.read(chunk, at);
            for (int offset = 0; offset + BLOCK_BYTES <= count; offset += BLOCK_BYTES) {
                crc.update(chunk.array(), offset, BLOCK_BYTES);
                sums[++blocks] = (int) crc.getValue();
            }
            at += count;
            if (count < chunk.limit()) {
                break;
            }
        }
        this.end = at;
    }

    boolean covers(long from, long to) {
        return from >= start && from <= to && to <= end;
    }

    /** Returns the CRC-32C of the bytes between two file offsets. */
    int of(long from, long to) throws IOException {
        return sumBefore(to) ^ shifted(sumBefore(from), to - from);
    }

    private int sumBefore(long offset) throws IOException {
        int block = (int) ((offset - start) / BLOCK_BYTES);
        long at = start + (long) block * BLOCK_BYTES;
        int restBytes = (int) (offset - at);
        if (restBytes == 0) {
            return sums[block];
        }
        rest.clear().limit(restBytes);
        if (file.read(rest, at) < restBytes) {
            throw new IOException(file.name() + " was truncated while being read");
        }
        crc.reset();
        crc.update(rest.array(), 0, restBytes);
        return shifted(sums[block], restBytes) ^ (int) crc.getValue();
    }

    /** Returns the contribution of a prefix checksum after {@code bytes} more bytes. */
    static int shifted(int sum, long bytes) {
        int power = ONE;
        int index = 3; // 2^3 bits per byte
        for (long left = bytes; left != 0; left >>>= 1) {
            if ((left & 1) != 0) {
                power = product(X_TO_2_TO[index], power);
            }
            index++;
        }
        return product(power, sum);
    }

    /** Multiplies two polynomials modulo the CRC polynomial. */
    private static int product(int a, int b) {
        int result = 0;
        int shifting = b;
        for (int bit = ONE; bit != 0; bit >>>= 1) {
            if ((a & bit) != 0) {
                result ^= shifting;
            }
            shifting = (shifting & 1) == 0 ? shifting >>> 1 : shifting >>> 1 ^ POLYNOMIAL;
        }
        return result;
    }
}
