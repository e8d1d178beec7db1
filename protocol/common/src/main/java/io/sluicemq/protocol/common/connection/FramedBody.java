package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.PortableMessage.Body;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The framing of a large body that must not be interleaved with other output; see {@link ProtocolConnection#write}.
 * Each frame consists of a prefix, a part of the body and a suffix.
 */
public abstract class FramedBody {

    /** Smaller bodies on the heap are cheaper to copy into the output buffer. */
    public static final int MIN_BYTES = 256 * 1024;

    final int frameBytes;

    /** @param frameBytes the maximum number of body bytes in a frame */
    protected FramedBody(int frameBytes) {
        this.frameBytes = frameBytes;
    }

    /** Returns the framing of a body that is one frame. The suffix is requested once the whole body is written. */
    public static FramedBody whole(byte[] prefix, Supplier<byte[]> suffix) {
        return new FramedBody(Integer.MAX_VALUE) {
            @Override
            protected byte[] prefix(int size, boolean first, boolean last) {
                return prefix;
            }

            @Override
            protected byte[] suffix(boolean last) {
                return suffix.get();
            }
        };
    }

    /** Returns whether a body must be passed to {@link ProtocolConnection#write} instead of being copied. */
    public static boolean isLarge(@Nullable ChunkedBody chunks, Body.Data data) {
        return chunks != null || data.length() >= MIN_BYTES;
    }

    /** Returns the bytes before a frame's {@code size} body bytes. */
    protected abstract byte[] prefix(int size, boolean first, boolean last);

    protected abstract byte[] suffix(boolean last);
}
