package io.sluicemq.broker.body;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The life cycle of a writer, whether its chunks go to the journal or to the heap. */
@LoopOwned
abstract sealed class ChunkWriter implements BodyWriter permits HeapChunkWriter, JournalChunkWriter {

    final LoopBodyStore store;
    final Listener listener;
    /** Whether the writer fails instead of waiting while the journal is full. */
    boolean temporary;

    private byte[] prefix = {};
    private int length;
    private boolean ended;
    /** Whether the caller expects no more events from the listener. */
    private boolean detached;
    private @Nullable BrokerError failure;
    private @Nullable Callback<ChunkedBody> finishing;

    ChunkWriter(LoopBodyStore store, Listener listener) {
        this.store = store;
        this.listener = listener;
    }

    /** Returns the reason why the body cannot grow to this length, or null. */
    abstract @Nullable String refusal(long bytes);

    /** Consumes a piece; returns false if the caller must wait for {@link #onResumed}. */
    abstract boolean append(ByteBuffer piece);

    /** Returns the complete body, or null if the caller must wait for {@link #onResumed}. */
    abstract @Nullable ChunkedBody complete();

    /** Releases everything that has been written. */
    abstract void discard();

    @Override
    public final boolean write(ByteBuffer piece) {
        if (ended || detached) {
            return false;
        }
        long bytes = (long) length + piece.remaining();
        String refusal = bytes > BodyStore.MAX_BYTES ? "it exceeds " + BodyStore.MAX_BYTES + " bytes" : refusal(bytes);
        if (refusal != null) {
            fail(new BrokerError.Unavailable("cannot store the message body: " + refusal));
            return false;
        }
        if (length < BodyStore.PREFIX_BYTES) {
            prefix = Arrays.copyOf(prefix, (int) Math.min(bytes, BodyStore.PREFIX_BYTES));
            piece.get(piece.position(), prefix, length, prefix.length - length);
        }
        length = (int) bytes;
        store.onPartialBytes(piece.remaining());
        return append(piece.duplicate());
    }

    @Override
    public final int length() {
        return length;
    }

    @Override
    public final byte[] prefix() {
        return prefix;
    }

    final boolean isFinishing() {
        return finishing != null;
    }

    final boolean hasEnded() {
        return ended;
    }

    @Override
    public final void finish(Callback<ChunkedBody> callback) {
        detached = true;
        if (failure != null) {
            callback.onFailure(failure);
        } else if (!ended) {
            finishing = callback;
            onResumed();
        }
    }

    final void onResumed() {
        Callback<ChunkedBody> callback = finishing;
        if (callback == null) {
            if (!detached && !ended) {
                listener.onWritable();
            }
        } else if (complete() instanceof ChunkedBody body) {
            finishing = null;
            end();
            callback.onSuccess(body);
        }
    }

    final void fail(BrokerError error) {
        if (ended) {
            return;
        }
        failure = error;
        discardOnce();
        store.loop.execute(() -> {
            Callback<ChunkedBody> callback = finishing;
            finishing = null;
            if (callback != null) {
                callback.onFailure(error);
            } else if (!detached) {
                listener.onFailed(error);
            }
        });
    }

    @Override
    public final void abort() {
        detached = true;
        finishing = null;
        discardOnce();
    }

    private void discardOnce() {
        if (!ended) {
            store.counters.increment(Counter.DISCARDED_BODIES);
            end();
            discard();
        }
    }

    private void end() {
        ended = true;
        store.onEnded(this);
    }
}
