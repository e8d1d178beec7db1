package io.sluicemq.bench;

import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.SingleWriterRecorder;
import org.jspecify.annotations.Nullable;

/**
 * Tracks one producer's unconfirmed messages. The producer thread allocates delivery tags and blocks when the window is
 * full; the connection thread records acks and nacks.
 *
 * <p>Invariant: tags stay below {@code lowest + window}, so each unconfirmed tag has its own ring slot. A slot's
 * timestamp is written before the send and read after the confirm.
 */
public final class ConfirmWindow {

    private final int window;
    private final int mask;
    private final long[] sentNanos;
    private final boolean[] confirmed;
    private final SingleWriterRecorder latencyMicros;
    private final AtomicLong lowest = new AtomicLong(1);
    private final AtomicLong acked = new AtomicLong();
    private final AtomicLong nacked = new AtomicLong();
    private volatile @Nullable Thread waiting;
    private volatile boolean stopped;
    private long next = 1;

    public ConfirmWindow(int window, SingleWriterRecorder latencyMicros) {
        int ring = Integer.highestOneBit(Math.max(1, window - 1)) << 1;
        this.window = window;
        this.mask = ring - 1;
        this.sentNanos = new long[ring];
        this.confirmed = new boolean[ring];
        this.latencyMicros = latencyMicros;
    }

    /** Blocks the producer thread until the next tag fits the window; returns false after {@link #stop}. */
    public boolean awaitCapacity() {
        if (next - lowest.get() >= window) {
            waiting = Thread.currentThread();
            while (next - lowest.get() >= window && !stopped) {
                LockSupport.park(this);
            }
            waiting = null;
        }
        return !stopped;
    }

    /** Unblocks the producer from any thread. An interrupt could leave a partial message on the wire. */
    public void stop() {
        stopped = true;
        LockSupport.unpark(waiting);
    }

    /** Called by the producer thread before each send. */
    public void onSend(long nanos) {
        sentNanos[(int) next & mask] = nanos;
        next++;
    }

    /** Called by the connection thread. */
    public void ack(long tag, boolean multiple, long nowNanos) {
        acked.setRelease(acked.getPlain() + confirm(tag, multiple, nowNanos));
    }

    /** Called by the connection thread. */
    public void nack(long tag, boolean multiple, long nowNanos) {
        nacked.setRelease(nacked.getPlain() + confirm(tag, multiple, nowNanos));
    }

    private long confirm(long tag, boolean multiple, long nowNanos) {
        long from = lowest.getPlain();
        long count = 0;
        for (long each = multiple ? from : Math.max(from, tag); each <= tag && each - from <= mask; each++) {
            int slot = (int) each & mask;
            if (!confirmed[slot]) {
                confirmed[slot] = true;
                latencyMicros.recordValue(LatencyHistogramFactory.micros(nowNanos - sentNanos[slot]));
                count++;
            }
        }
        long to = from;
        while (to - from <= mask && confirmed[(int) to & mask]) {
            confirmed[(int) to & mask] = false;
            to++;
        }
        if (to != from) {
            lowest.set(to);
            LockSupport.unpark(waiting);
        }
        return count;
    }

    /** Thread-safe. */
    public long acked() {
        return acked.getAcquire();
    }

    /** Thread-safe. */
    public long nacked() {
        return nacked.getAcquire();
    }
}
