package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.BodyReader;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.ConversionStore;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.zip.DataFormatException;
import java.util.zip.Inflater;
import org.jspecify.annotations.Nullable;

/** One pass over a body that is on the heap or in chunks, and may be compressed. */
@LoopOwned
final class BodyInput {

    /** Deflate expands a byte to at most this many. */
    private static final int MAX_RATIO = 1032;

    /** The bytes before the position have been read but not decoded. */
    final ByteBuffer window;

    private final @Nullable BodyReader reader;
    private final ByteBuffer heap;
    private final @Nullable Inflater inflater;

    BodyInput(
            Message message, int compressedFrom, int windowBytes, ConversionStore store, BodyReader.Listener listener) {
        window = ByteBuffer.allocate(windowBytes);
        inflater = compressedFrom < 0 ? null : new Inflater();
        int offset = Math.clamp(compressedFrom, 0, message.bodyBytes());
        if (message.chunks() instanceof ChunkedBody chunks) {
            heap = ByteBuffer.allocate(0);
            reader = store.openReader(chunks, listener);
            reader.seek(offset);
        } else {
            heap = ByteBuffer.wrap(message.body()).position(offset);
            reader = null;
        }
    }

    /** Returns whether a body on the heap inflates to more than {@code maxBytes}. */
    static boolean inflatesBeyond(byte[] body, int from, int maxBytes) {
        if ((long) (body.length - from) * MAX_RATIO <= maxBytes) {
            return false;
        }
        try (Inflater inflater = new Inflater()) {
            inflater.setInput(body, from, body.length - from);
            byte[] discarded = new byte[4096];
            while (inflater.getBytesWritten() <= maxBytes) {
                if (inflater.inflate(discarded) == 0) {
                    return false;
                }
            }
            return true;
        } catch (DataFormatException e) {
            return false; // the format reports the error when it converts the message
        }
    }

    /**
     * Reads at most one piece into the window.
     *
     * @return false if the reader's listener must be awaited
     * @throws IllegalArgumentException if the compressed data is corrupt
     */
    boolean read() {
        if (!hasEnded() && (inflater == null || inflater.needsInput())) {
            if (remaining() == 0) {
                throw new IllegalArgumentException("corrupt compressed body: it ends too early");
            }
            int bytes = Math.min(remaining(), window.remaining());
            ByteBuffer piece = reader == null ? heap.slice(heap.position(), bytes) : reader.read(bytes);
            if (piece == null) {
                return false;
            }
            heap.position(heap.position() + (reader == null ? bytes : 0));
            if (inflater == null) {
                window.put(piece);
            } else {
                inflater.setInput(piece);
            }
        }
        try {
            if (inflater != null && inflater.inflate(window) == 0 && inflater.needsDictionary()) {
                throw new DataFormatException("it needs a dictionary");
            }
        } catch (DataFormatException e) {
            throw new IllegalArgumentException("corrupt compressed body: " + e.getMessage(), e);
        }
        return true;
    }

    private int remaining() {
        return reader == null ? heap.remaining() : reader.remaining();
    }

    /** Returns whether the window contains the end of the body. */
    boolean hasEnded() {
        return inflater == null ? remaining() == 0 : inflater.finished();
    }

    long inflatedBytes() {
        return inflater == null ? 0 : inflater.getBytesWritten();
    }

    void close() {
        if (reader != null) {
            reader.close();
        }
        if (inflater != null) {
            inflater.close();
        }
    }
}
