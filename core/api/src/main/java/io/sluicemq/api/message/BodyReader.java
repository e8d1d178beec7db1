package io.sluicemq.api.message;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Reads a {@link ChunkedBody} in order. Any number of readers on any loops may read one body. The readers of a loop share
 * a fixed amount of memory for read-ahead, so a reader may stay idle for any time. Every reader must be closed.
 */
@LoopOwned
public interface BodyReader {

    /** Receives events in separate tasks of the loop, and none after {@link #close}. */
    interface Listener {

        /** Follows a {@link #read} that returned null. A read during this call returns bytes. */
        void onReadable();

        /**
         * The rest of the body cannot be read. If a chunk is corrupt, the broker quarantines the message when it is
         * requeued. A protocol must abort the delivery, or close the connection if it cannot.
         */
        void onFailed(BrokerError error);
    }

    /**
     * Returns the next 1 to {@code maxBytes} bytes and advances past them. Their checksum has been verified. The buffer is
     * big-endian, has an array, and stays valid; its content must not be modified.
     *
     * @return null if the bytes must be fetched first, in which case one of the {@link Listener}'s methods follows
     * @throws IllegalStateException if no bytes remain
     */
    @Nullable
    ByteBuffer read(int maxBytes);

    /**
     * Like {@link #read}, for a caller that copies the bytes at once. The buffer is valid only until the next read of any body on
     * this loop, which spares a recently stored body the detour through a reader thread.
     */
    default @Nullable ByteBuffer readToCopy(int maxBytes) {
        return read(maxBytes);
    }

    /** Returns the number of bytes that have not been read. */
    int remaining();

    /** Continues at another offset from the start of the body. */
    void seek(int offset);

    /** Releases the reader's memory and its reference to the body. May be called repeatedly. */
    void close();
}
