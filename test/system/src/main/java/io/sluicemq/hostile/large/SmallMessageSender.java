package io.sluicemq.hostile.large;

import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Sends small messages at a fixed rate (open loop) and measures latency from their scheduled send times. */
final class SmallMessageSender implements AutoCloseable {

    private final long intervalNanos;
    private MixedSizeClient client;
    private Thread thread;
    private volatile boolean stopped;
    private volatile Exception failure;
    /** The latencies of the current interval. Guarded by this. */
    private int[] latencyMicros = new int[4096];

    private int arrived;
    private long startNanos;

    /** The duration of one measurement interval and the latencies of the messages received in it. */
    record Interval(long nanos, int[] latencyMicros) {}

    SmallMessageSender(int perSecond) {
        this.intervalNanos = TimeUnit.SECONDS.toNanos(1) / perSecond;
    }

    /** Opens the small-message channel. Call {@link #begin} after the connection is fully set up. */
    void open(MixedSizeClient on) throws IOException {
        client = on;
        on.openSmall(this::arrived);
    }

    void begin() {
        thread = Thread.ofPlatform().name("small messages").start(this::send);
        nextInterval();
    }

    private void send() {
        try {
            long due = System.nanoTime();
            while (!stopped) {
                for (long now = System.nanoTime(); now < due; now = System.nanoTime()) {
                    LockSupport.parkNanos(due - now);
                }
                client.sendSmall(due);
                due += intervalNanos;
            }
        } catch (IOException | InterruptedException e) {
            failure = e;
        }
    }

    private synchronized void arrived(long due) {
        if (arrived == latencyMicros.length) {
            latencyMicros = Arrays.copyOf(latencyMicros, 2 * arrived);
        }
        latencyMicros[arrived++] = (int) TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - due);
    }

    /** Ends the current interval and starts the next. */
    synchronized Interval nextInterval() {
        long now = System.nanoTime();
        Interval ended = new Interval(now - startNanos, Arrays.copyOf(latencyMicros, arrived));
        arrived = 0;
        startNanos = now;
        return ended;
    }

    /** Stops sending, and throws if the sender thread failed. */
    @Override
    public void close() throws IOException {
        stopped = true;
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
