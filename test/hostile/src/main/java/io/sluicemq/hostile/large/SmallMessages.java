package io.sluicemq.hostile.large;

import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Sends small messages at a fixed rate (open loop) and measures latency from their scheduled send times. */
final class SmallMessages implements AutoCloseable {

    private final long intervalNanos;
    private Conversation conversation;
    private Thread thread;
    private volatile boolean over;
    private volatile Exception failure;
    /** The latencies of the current interval. Guarded by this. */
    private int[] lateMicros = new int[4096];

    private int arrived;
    private long stretchNanos;

    /** The duration of one measurement interval and the latencies of the messages received in it. */
    record Stretch(long nanos, int[] lateMicros) {}

    SmallMessages(int perSecond) {
        this.intervalNanos = TimeUnit.SECONDS.toNanos(1) / perSecond;
    }

    /** Opens the small-message channel. Call {@link #begin} after the connection is fully set up. */
    void open(Conversation on) throws IOException {
        conversation = on;
        on.openSmall(this::arrived);
    }

    void begin() {
        thread = Thread.ofPlatform().name("small messages").start(this::send);
        nextStretch();
    }

    private void send() {
        try {
            long due = System.nanoTime();
            while (!over) {
                for (long now = System.nanoTime(); now < due; now = System.nanoTime()) {
                    LockSupport.parkNanos(due - now);
                }
                conversation.sendSmall(due);
                due += intervalNanos;
            }
        } catch (IOException | InterruptedException e) {
            failure = e;
        }
    }

    private synchronized void arrived(long due) {
        if (arrived == lateMicros.length) {
            lateMicros = Arrays.copyOf(lateMicros, 2 * arrived);
        }
        lateMicros[arrived++] = (int) TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - due);
    }

    /** Ends the current interval and starts the next. */
    synchronized Stretch nextStretch() {
        long now = System.nanoTime();
        Stretch ended = new Stretch(now - stretchNanos, Arrays.copyOf(lateMicros, arrived));
        arrived = 0;
        stretchNanos = now;
        return ended;
    }

    /** Stops sending, and throws if the sender thread failed. */
    @Override
    public void close() throws IOException {
        over = true;
        try {
            if (thread != null) {
                thread.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (failure != null) {
            throw new IOException("sending small messages failed", failure);
        }
    }
}
