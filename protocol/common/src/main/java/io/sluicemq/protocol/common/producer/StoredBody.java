package io.sluicemq.protocol.common.producer;

import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/** A protocol's reference to a body that has arrived in chunks. Release it once its message is published or refused. */
@LoopOwned
public final class StoredBody {

    /** Stands for a body that is on the heap. */
    public static final StoredBody NONE = new StoredBody(null, new byte[0]);

    private final @Nullable ChunkedBody chunks;
    private final byte[] prefix;
    private boolean released;

    /** Takes over one reference to {@code chunks}. */
    public StoredBody(@Nullable ChunkedBody chunks, byte[] prefix) {
        this.chunks = chunks;
        this.prefix = prefix;
    }

    /** Returns null for {@link #NONE}. */
    public @Nullable ChunkedBody chunks() {
        return chunks;
    }

    /** Returns the first bytes of the chunks. */
    public byte[] prefix() {
        return prefix;
    }

    /** Returns the length in bytes; 0 for {@link #NONE}. */
    public int length() {
        return chunks == null ? 0 : chunks.length();
    }

    /** Returns the message with this body instead of its own; for {@link #NONE}, the message itself. */
    public Message attachTo(Message message) {
        return chunks == null ? message : message.withBody(chunks, prefix);
    }

    /** Returns a further reference, which is released separately. This one must not be released yet. */
    public StoredBody newReference() {
        return chunks != null && chunks.retain() ? new StoredBody(chunks, prefix) : this;
    }

    boolean isReleased() {
        return released;
    }

    /** May be called repeatedly. */
    public void release() {
        if (chunks != null && !released) {
            released = true;
            chunks.release();
        }
    }
}
