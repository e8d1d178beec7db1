package io.sluicemq.hostile.large;

import java.io.InputStream;
import java.io.OutputStream;
import java.util.SplittableRandom;
import java.util.zip.CRC32C;

/** A random body that is never in memory as a whole. */
final class GeneratedBody extends InputStream {

    private final SplittableRandom random = new SplittableRandom();
    private final long length;
    private final Checksum sent;

    GeneratedBody(long length) {
        this(length, new Checksum());
    }

    /** @param sent receives the bytes as they are read */
    GeneratedBody(long length, Checksum sent) {
        this.length = length;
        this.sent = sent;
    }

    @Override
    public int read() {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
    }

    @Override
    public int read(byte[] target, int from, int max) {
        if (sent.bytes == length) {
            return -1;
        }
        byte[] piece = new byte[(int) Math.min(max, length - sent.bytes)];
        random.nextBytes(piece);
        System.arraycopy(piece, 0, target, from, piece.length);
        sent.write(piece, 0, piece.length);
        return piece.length;
    }

    /** Describes the bytes that have been read, like {@link Checksum#toString}. */
    String checksum() {
        return sent.toString();
    }

    /** Computes the length and the CRC of a stream. */
    static final class Checksum extends OutputStream {
        private final CRC32C crc = new CRC32C();
        private final long triggerBytes;
        private final Runnable action;
        private long bytes;

        Checksum() {
            this(Long.MAX_VALUE, () -> {});
        }

        /** Runs an action in the transferring thread when the stream reaches a length. */
        Checksum(long triggerBytes, Runnable action) {
            this.triggerBytes = triggerBytes;
            this.action = action;
        }

        @Override
        public void write(int octet) {
            write(new byte[] {(byte) octet}, 0, 1);
        }

        @Override
        public void write(byte[] source, int from, int length) {
            crc.update(source, from, length);
            bytes += length;
            if (bytes >= triggerBytes && bytes - length < triggerBytes) {
                action.run();
            }
        }

        @Override
        public String toString() {
            return "%d bytes with CRC %08x".formatted(bytes, crc.getValue());
        }
    }
}
