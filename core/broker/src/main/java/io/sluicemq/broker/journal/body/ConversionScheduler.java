package io.sluicemq.broker.journal.body;

import io.sluicemq.api.message.BodyReader;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.ConversionStore;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.journal.HeapBody;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Admits one loop's conversions. Those of an application start in the order of their requests. */
@LoopOwned
final class ConversionScheduler {

    /** Each running conversion does one slice of work per iteration of the loop. */
    private static final int MAX_RUNNING_PER_APPLICATION = 8;
    private static final int MAX_RUNNING_PER_USER = 12;

    private final LoopBodyStore store;
    private final Set<Request> waiting = new LinkedHashSet<>();
    private final Set<Request> running = new HashSet<>();
    private final Runnable admitLater;

    ConversionScheduler(LoopBodyStore store, Loop loop) {
        this.store = store;
        this.admitLater = () -> loop.execute(this::admit);
    }

    private long runningBeside(Share share, Holder.Kind kind) {
        Holder holder = share.holder().enclosing(kind);
        return running.stream().filter(each -> each.share.holder().enclosing(kind).equals(holder)).count();
    }

    private void admit() {
        Set<Share> exhausted = new HashSet<>();
        for (Request request : List.copyOf(waiting)) {
            Share share = request.share;
            if (!exhausted.contains(share)
                    && runningBeside(share, Holder.Kind.APPLICATION) < MAX_RUNNING_PER_APPLICATION
                    && runningBeside(share, Holder.Kind.USER) < MAX_RUNNING_PER_USER
                    && share.acquireOrWait(request.bytes, request)) {
                waiting.remove(request);
                running.add(request);
                request.heldBytes = request.bytes;
                store.memory().adjustLater(request.bytes);
                request.onGranted.run();
            } else {
                exhausted.add(share);
            }
        }
    }

    private final class Request implements ConversionStore.Reservation, Runnable {
        final Share share;
        final long bytes;
        final Runnable onGranted;
        long heldBytes;

        Request(Share share, long bytes, Runnable onGranted) {
            this.share = share;
            this.bytes = bytes;
            this.onGranted = onGranted;
        }

        /** Called on any thread when the request fits. */
        @Override
        public void run() {
            admitLater.run();
        }

        @Override
        public void reduceTo(long keptBytes) {
            share.ledger().cancelWait(this);
            long released = Math.max(0, heldBytes - keptBytes);
            heldBytes -= released;
            share.release(released);
            store.memory().adjustLater(-released);
            if (waiting.remove(this) || running.remove(this)) {
                admitLater.run();
            }
        }
    }

    ConversionStore forUser(Share share) {
        return new ConversionStore() {
            @Override
            public long maxBytes() {
                return Math.min(share.maxLimit(), BodyStore.MAX_HEAP_BYTES);
            }

            @Override
            public Reservation reserve(long bytes, Runnable onGranted) {
                Request request = new Request(share, bytes, onGranted);
                waiting.add(request);
                admitLater.run();
                return request;
            }

            @Override
            public BodyReader openReader(ChunkedBody body, BodyReader.Listener listener) {
                return store.openReader(body, listener);
            }

            @Override
            public @Nullable BodyWriter openWriter(BodyWriter.Listener listener) {
                return store.openTemporaryWriter(listener);
            }

            @Override
            public ChunkedBody wrap(byte[] bytes) {
                return new HeapBody(bytes);
            }
        };
    }
}
