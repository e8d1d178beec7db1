package io.sluicemq.broker.eventloop;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;

/**
 * Pauses reading from one loop's producers while another loop, or the journal, is behind. A publish counts as in flight
 * until the target loop has received it, so no loop can flood another. Owned by the loop.
 */
@LoopOwned
public final class CrossLoopBackpressure {

    private static final long MAX_IN_FLIGHT_BYTES = 8L << 20;
    private static final long RESUME_BYTES = 2L << 20;

    /** Bounds the number of enqueues in flight, all of which precede another client's work on the target loop. */
    private static final int MIN_MESSAGE_BYTES = 1024;

    private final Loop loop;
    private final JournalBackpressure journal;
    private final List<Runnable> paused = new ArrayList<>();

    // Indexed by the other loop.
    private final long[] inFlightBytes;
    private final long[] unreportedBytes;
    private final CrossLoopBackpressure[] sources;
    private boolean reportScheduled;

    CrossLoopBackpressure(Loop loop, int loops, JournalBackpressure journal) {
        this.loop = loop;
        this.journal = journal;
        this.inFlightBytes = new long[loops];
        this.unreportedBytes = new long[loops];
        this.sources = new CrossLoopBackpressure[loops];
    }

    public void onSent(Loop target, int bytes) {
        inFlightBytes[target.index()] += Math.max(bytes, MIN_MESSAGE_BYTES);
    }

    /** Received bytes are reported back to the source once per iteration. */
    public void onReceived(CrossLoopBackpressure source, int bytes) {
        int index = source.loop.index();
        if (sources[index] == null) {
            sources[index] = source;
        }
        unreportedBytes[index] += Math.max(bytes, MIN_MESSAGE_BYTES);
        if (!reportScheduled) {
            reportScheduled = true;
            loop.atIterationEnd(this::report);
        }
    }

    private void report() {
        reportScheduled = false;
        for (int i = 0; i < unreportedBytes.length; i++) {
            long bytes = unreportedBytes[i];
            if (bytes > 0) {
                unreportedBytes[i] = 0;
                CrossLoopBackpressure source = sources[i];
                loop.send(source.loop, () -> source.onReport(loop.index(), bytes));
            }
        }
    }

    private void onReport(int target, long bytes) {
        inFlightBytes[target] -= bytes;
        resumeIfCaughtUp();
    }

    public boolean isCongested() {
        return isBehind(MAX_IN_FLIGHT_BYTES);
    }

    /** Returns whether producers must pause; if so, {@code resume} runs once they may continue. */
    public boolean congested(Runnable resume) {
        if (!isCongested()) {
            return false;
        }
        paused.add(resume);
        return true;
    }

    void resumeIfCaughtUp() {
        if (!paused.isEmpty() && !isBehind(RESUME_BYTES)) {
            List<Runnable> resumed = List.copyOf(paused);
            paused.clear();
            resumed.forEach(Runnable::run);
        }
    }

    private boolean isBehind(long maxBytes) {
        for (long bytes : inFlightBytes) {
            if (bytes > maxBytes) {
                return true;
            }
        }
        return journal.isBehind();
    }
}
