package io.sluicemq.api.transport;

import io.netty.buffer.ByteBuf;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/** Output that a {@link LayeredConnection} collects in a buffer of its own before it frames it for the socket. */
@LoopOwned
public interface StagedOutput {

    /** Returns the buffer, or null if there is none. */
    @Nullable
    ByteBuf stagedBytes();

    /** Writes the bytes to the socket's output, and releases the buffer. */
    void flushStaged();
}
