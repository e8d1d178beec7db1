package io.sluicemq.store.replica;

import io.sluicemq.store.UnsupportedJournalFormatException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * One operation in the consensus log. The encoding is big-endian.
 *
 * <pre>
 * format (1) | kind (1) | epoch (8) | sequence (8) | offset (8) | name length (1) | name | payload
 * </pre>
 *
 * @param epoch the log index of the epoch's {@code BEGIN}
 * @param sequence counts the entries of an epoch from 1
 * @param name the file or document
 */
record ReplicaEntry(Kind kind, long epoch, long sequence, long offset, String name, ByteBuffer payload) {
    static final ByteBuffer EMPTY = ByteBuffer.allocate(0);

    private static final byte FORMAT = 1;
    private static final int HEADER_BYTES = 27;
    private static final Kind[] KINDS = Kind.values();

    /** The ordinals are stored, so new kinds go last. */
    enum Kind {
        /** Starts an epoch. The offset is a random token by which the proposer recognizes the entry. */
        BEGIN,
        CREATE,
        /** A part of a write that later entries continue. */
        PARTIAL_WRITE,
        /** A complete write, or its last part. The file is immutable up to its end. */
        WRITE,
        /** Zeroes a range or extends the file. The payload is the length. */
        ZERO,
        /** The payload is the new name. */
        RENAME,
        DELETE,
        DOCUMENT
    }

    byte[] encode() {
        byte[] encodedName = name.getBytes(StandardCharsets.UTF_8);
        if (encodedName.length > Byte.MAX_VALUE) {
            throw new IllegalArgumentException("name is too long to replicate: " + name);
        }
        return ByteBuffer.allocate(HEADER_BYTES + encodedName.length + payload.remaining())
                .put(FORMAT)
                .put((byte) kind.ordinal())
                .putLong(epoch)
                .putLong(sequence)
                .putLong(offset)
                .put((byte) encodedName.length)
                .put(encodedName)
                .put(payload.duplicate())
                .array();
    }

    static ReplicaEntry decode(ByteBuffer bytes, String directory) throws UnsupportedJournalFormatException {
        ByteBuffer in = bytes.slice();
        int format = in.get();
        int kind = Byte.toUnsignedInt(in.get());
        if (format != FORMAT || kind >= KINDS.length) {
            throw new UnsupportedJournalFormatException(
                    directory, "a replicated entry has format " + format + " and kind " + kind + "; upgrade this node");
        }
        long epoch = in.getLong();
        long sequence = in.getLong();
        long offset = in.getLong();
        byte[] name = new byte[in.get()];
        in.get(name);
        return new ReplicaEntry(
                KINDS[kind], epoch, sequence, offset, new String(name, StandardCharsets.UTF_8), in.slice());
    }

    byte[] payloadBytes() {
        byte[] bytes = new byte[payload.remaining()];
        payload.duplicate().get(bytes);
        return bytes;
    }
}
