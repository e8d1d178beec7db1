package io.sluicemq.api.message;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;

/**
 * Writes a {@link ChunkedBody} piece by piece; its length need not be known. End every writer with {@link #finish} or
 * {@link #abort}, also when the connection closes. Pieces of 16 KiB or more are copied straight into the journal. Smaller
 * pieces are collected first. The broker counts what a writer buffers as message memory.
 */
@LoopOwned
public interface BodyWriter {

    /** Receives events in separate tasks of the loop, and none after {@link #finish} or {@link #abort}. */
    interface Listener {

        /** Follows a {@link #write} that returned false, once the buffered bytes are written. */
        void onWritable();

        /** Reports that the wait is for disk space and may be long. Unlike the others, this may follow {@link #finish}. */
        default void onJournalFull(String reason) {}

        /** The body cannot be stored. The writer has discarded it, and ignores further pieces. */
        void onFailed(BrokerError error);
    }

    /**
     * Copies the remaining bytes of {@code piece}, always all of them, without changing its position.
     *
     * @return false if the journal is busy or full, or if the writer has failed. The caller must then stop until one of the
     *     {@link Listener}'s methods is called; it may still call {@link #finish}.
     */
    boolean write(ByteBuffer piece);

    default boolean write(ByteBuf in, int index, int length) {
        return write(in.nioBuffer(index, length));
    }

    /** Returns the number of bytes passed to {@link #write}. */
    int length();

    /** Writes the collected small pieces now, if the journal has capacity, in order to free their memory. */
    void flush();

    /** Returns the first {@value BodyStore#PREFIX_BYTES} bytes, or all if there are fewer, for {@link Message#withBody}. */
    byte[] prefix();

    /**
     * Completes the body. The callback runs before this method returns unless the journal has no capacity. It receives one
     * reference to the body. The chunks become durable with the first persistent message that refers to them.
     */
    void finish(Callback<ChunkedBody> callback);

    /** Discards the body; a pending {@link #finish} gets no callback. Does nothing once that callback has run. */
    void abort();
}
