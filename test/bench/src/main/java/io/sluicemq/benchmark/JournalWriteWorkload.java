package io.sluicemq.benchmark;

import io.sluicemq.store.Journal;
import io.sluicemq.store.JournalClient;
import io.sluicemq.store.JournalListener;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.JournalReplayVisitor;
import io.sluicemq.store.JournalState;
import io.sluicemq.store.ThreadWorkerScheduler;
import io.sluicemq.store.disk.FileSystemDisk;
import io.sluicemq.testkit.ThreadLoop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Appends to the journal from two event loops in sync mode {@code always}. Counts only durable payload bytes, not
 * record headers or segment preallocation.
 *
 * @param window records in flight per event loop
 */
record JournalWriteWorkload(int payloadBytes, int window) implements DiskWorkload {

    private static final int LOOPS = 2;
    private static final int TIMEOUT_SECONDS = 60;

    @Override
    public String label() {
        return "journal, " + (payloadBytes >> 10) + " KiB records, " + (LOOPS * window * (payloadBytes >> 10))
                + " KiB in flight";
    }

    @Override
    public double bytesPerSecond(Path directory, long nanos) throws IOException, InterruptedException {
        Journal journal = Journal.open(new FileSystemDisk(directory), JournalOptions.defaults(),
                new ThreadWorkerScheduler("bench-"), new NoOpVisitor());
        List<Appender> appenders = new ArrayList<>();
        for (int i = 0; i < LOOPS; i++) {
            appenders.add(new Appender(journal, i, this));
        }
        journal.start(null);
        try {
            long start = System.nanoTime();
            appenders.forEach(each -> each.start(start + nanos));
            long bytes = 0;
            for (Appender each : appenders) {
                bytes += each.done.get(TimeUnit.NANOSECONDS.toSeconds(nanos) + TIMEOUT_SECONDS, TimeUnit.SECONDS);
            }
            return bytes * 1e9 / (System.nanoTime() - start);
        } catch (ExecutionException e) {
            throw new IOException(e.getCause().getMessage(), e);
        } catch (TimeoutException e) {
            throw new IOException("journal writes stalled: " + journal.state(), e);
        } finally {
            for (Appender each : appenders) {
                each.loop.close();
            }
            journal.close();
        }
    }

    /** Runs on one event loop and completes {@code done} with the number of durable bytes. */
    private static final class Appender implements JournalListener {

        private final CompletableFuture<Long> done = new CompletableFuture<>();
        private final ThreadLoop loop;
        private final Journal journal;
        private final JournalClient port;
        private final byte[] payload;
        /** A ring of the positions of in-flight records. */
        private final long[] inFlight;

        private long endNanos;
        private long appended;
        private long durable;

        Appender(Journal journal, int index, JournalWriteWorkload load) {
            this.journal = journal;
            this.loop = new ThreadLoop(index);
            this.port = journal.attach(loop, this);
            this.payload = new byte[load.payloadBytes];
            new Random(index).nextBytes(payload);
            this.inFlight = new long[load.window];
        }

        void start(long end) {
            loop.execute(() -> {
                endNanos = end;
                advance();
            });
        }

        private void advance() {
            while (true) {
                append();
                if (appended == durable) {
                    if (isOver()) {
                        done.complete(durable * payload.length);
                    }
                    return;
                }
                if (port.await(oldest())) {
                    return;
                }
                count(journal.durable());
            }
        }

        private void append() {
            while (appended - durable < inFlight.length && !isOver()) {
                long position = port.claim(payload.length);
                if (position == JournalClient.NO_CAPACITY) {
                    return;
                }
                port.payload().put(payload);
                port.commit(1);
                inFlight[(int) (appended++ % inFlight.length)] = position;
            }
        }

        private boolean isOver() {
            // A loop that starts late still measures one write.
            return appended > 0 && System.nanoTime() >= endNanos || appended * payload.length >= MAX_BYTES / LOOPS;
        }

        private long oldest() {
            return inFlight[(int) (durable % inFlight.length)];
        }

        private void count(long durableEnd) {
            while (durable < appended && oldest() < durableEnd) {
                durable++;
            }
        }

        @Override
        public void onDurable(long position) {
            count(position);
            advance();
        }

        @Override
        public void onCapacity() {
            advance();
        }

        @Override
        public void onStateChanged(JournalState state) {
            if (state.isFinal()) {
                done.completeExceptionally(new IOException(state.reason()));
            }
        }
    }

    private static final class NoOpVisitor implements JournalReplayVisitor {

        @Override
        public void checkpoint(long position, ByteBuffer piece) {}

        @Override
        public void record(long position, int type, ByteBuffer payload) {}

        @Override
        public void moved(long from, long to, int type, ByteBuffer payload) {}
    }
}
