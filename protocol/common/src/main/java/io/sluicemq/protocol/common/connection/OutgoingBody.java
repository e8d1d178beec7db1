package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.BodyReader;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.ClientError;
import io.sluicemq.protocol.common.conversion.ConvertedBody;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The unsent part of a large body, on the heap or in chunks. A protocol takes the next bytes only while the socket is
 * writable and the client has credit, so a client that stops reading keeps no chunk in memory. The body stays readable
 * until it is closed, even if its message is acknowledged or deleted.
 */
@LoopOwned
public final class OutgoingBody {

    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0);

    private final ProtocolConnection connection;
    private final @Nullable BodyReader reader;
    private final @Nullable ConvertedBody converted;
    private ByteBuffer heap = EMPTY;
    private OutputHold hold = OutputHold.NONE;

    /**
     * Opens the chunks if there are any, and otherwise {@code data}. Neither action runs after {@link #close}.
     *
     * @param onReadable follows a {@link #next} that returned null
     * @param onFailed receives the reason why the rest cannot be read. The protocol must send an error and requeue the
     *     delivery.
     */
    public OutgoingBody(
            ProtocolConnection connection, @Nullable ChunkedBody chunks, Body.Data data, Runnable onReadable,
            Consumer<String> onFailed) {
        this.connection = connection;
        this.converted = chunks instanceof ConvertedBody body ? body : null;
        if (chunks == null) {
            reader = null;
            heap = ByteBuffer.wrap(data.bytes(), data.from(), data.length()).slice();
            hold = connection.session().holdOutput(data.bytes());
            return;
        }
        BodyReader.Listener listener = new BodyReader.Listener() {
            @Override
            public void onReadable() {
                onReadable.run();
            }

            @Override
            public void onFailed(BrokerError error) {
                String reason = "cannot read the message body: " + ClientError.of(error).description();
                connection.log().log(LogEvent.SESSION_ERROR, "Delivery failed: {}", reason);
                onFailed.accept(reason);
            }
        };
        BodyStore store = connection.session().bodies();
        reader = converted == null ? store.openReader(chunks, listener) : converted.open(store, listener);
    }

    /** Returns the length in bytes of the body that the constructor opens for these arguments. */
    public static int length(@Nullable ChunkedBody chunks, Body.Data data) {
        return chunks == null ? data.length() : chunks.length();
    }

    public int remainingBytes() {
        return reader == null ? heap.remaining() : reader.remaining();
    }

    /** Returns the next 1 to {@code maxBytes} bytes, which the caller must write at once, or null if they are being read. */
    public @Nullable ByteBuffer next(int maxBytes) {
        ByteBuffer part = read(Math.min(maxBytes, connection.transport().outputWindowBytes()));
        connection.onBodyBytesSent(Objects.requireNonNullElse(part, EMPTY).remaining());
        return part;
    }

    /** Like {@link #next}, for bytes that are only inspected before a {@link #rewind}. */
    @Nullable
    ByteBuffer read(int maxBytes) {
        if (reader != null) {
            return reader.readToCopy(maxBytes);
        }
        ByteBuffer part = heap.slice(heap.position(), Math.min(maxBytes, heap.remaining()));
        heap.position(heap.position() + part.remaining());
        return part;
    }

    void rewind() {
        if (reader == null) {
            heap.rewind();
        } else {
            reader.seek(converted == null ? 0 : converted.offset());
        }
    }

    /** May be called repeatedly. */
    public void close() {
        if (reader != null) {
            reader.close();
        }
        if (converted != null) {
            converted.release();
        }
        heap = EMPTY;
        OutputHold released = hold;
        hold = OutputHold.NONE;
        released.release();
    }
}
