package io.sluicemq.protocol.amqp010;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp010.codec.StructType;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * Numbers a session's incoming commands and reports their completion (spec, session.completed). Commands complete in
 * any order. A report that the client has asked for is sent at the end of the loop iteration; others are batched.
 *
 * <p>Invariant: all commands before {@code oldest} are complete. The ranges in {@code later} neither touch each other
 * nor {@code oldest}, so there are no more of them than incomplete commands.
 */
@LoopOwned
final class CompletionTracker {

    static final long BATCH_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** Further ranges are reported once earlier commands have completed. */
    private static final int MAX_REPORTED_RANGES = 256;
    /** Keeps a range well within what 32-bit serial numbers can compare. */
    private static final long MAX_RANGE_WIDTH = 1 << 30;

    private final Amqp010Session session;
    private final Loop loop;
    private final TreeMap<Long, Long> later = new TreeMap<>();

    /** The client knows that the commands before this one are complete. */
    private long known;

    private long oldest;
    private long next;
    /** The client is waiting for the commands before this one. */
    private long requested;
    /** The span of the pending execution.sync commands, which is never reported out of order. */
    private long firstSync = -1;

    private long lastSync = -1;
    private boolean unreported;
    private boolean reportDue;
    private boolean timerRunning;

    CompletionTracker(Amqp010Session session, Loop loop) {
        this.session = session;
        this.loop = loop;
    }

    /** Sets the ID of the first command. */
    void startAt(long id) {
        known = id;
        oldest = id;
        next = id;
    }

    long nextId() {
        return next;
    }

    /** Returns whether all commands before {@code id} are complete. */
    boolean isCompleteBefore(long id) {
        return oldest >= id;
    }

    /** Returns the ID of a command that has arrived. */
    long register(boolean sync) {
        if (sync) {
            requested = next + 1;
        }
        return next++;
    }

    /** Completes an execution.sync as soon as all earlier commands are complete. Later commands do not wait for it. */
    void completeInOrder(long id) {
        if (lastSync < oldest) {
            firstSync = id;
        }
        lastSync = id;
        requested = next;
        complete(id);
    }

    void complete(long id) {
        Long following = later.isEmpty() ? null : later.remove(id + 1);
        long last = following == null ? id : following;
        if (id == oldest) {
            oldest = last + 1;
        } else {
            Map.Entry<Long, Long> below = later.floorEntry(id);
            later.put(below != null && below.getValue() == id - 1 ? below.getKey() : id, last);
            if (id >= firstSync && id <= lastSync) {
                return;
            }
        }
        unreported = true;
        if (id < requested) {
            reportSoon();
        } else if (!timerRunning) {
            timerRunning = true;
            loop.schedule(BATCH_NANOS, () -> {
                timerRunning = false;
                report();
            });
        }
    }

    /**
     * Handles session.flush. While commands are pending, the response waits for progress: Qpid JMS with a full replay
     * buffer answers every response with another flush.
     */
    void onFlush() {
        requested = next;
        unreported |= oldest == next;
        if (unreported) {
            reportSoon();
        }
    }

    void onKnownCompleted(long[] bounds) {
        if (bounds.length > 0 && bounds[0] <= known) {
            known = Math.clamp(bounds[1] + 1, known, oldest);
        }
    }

    private void reportSoon() {
        if (!reportDue) {
            reportDue = true;
            loop.atIterationEnd(() -> {
                reportDue = false;
                report();
            });
            session.connection().out(); // schedules the socket write after the report, in the same iteration
        }
    }

    /** Sends session.completed if there is anything new. */
    void report() {
        if (unreported) {
            unreported = false;
            session.send(StructType.SESSION_COMPLETED.builder().setRanges("commands", completed()));
        }
    }

    /** Returns the completed commands as pairs of inclusive bounds. */
    long[] completed() {
        long[] bounds = new long[2 * (Math.min(later.size(), MAX_REPORTED_RANGES) + 2)];
        int count = append(bounds, 0, Math.max(known, oldest - MAX_RANGE_WIDTH), oldest - 1);
        int remaining = MAX_REPORTED_RANGES;
        for (Map.Entry<Long, Long> range : later.entrySet()) {
            if (remaining-- == 0) {
                break;
            }
            count = append(bounds, count, range.getKey(), Math.min(range.getValue(), firstSync - 1));
            count = append(bounds, count, Math.max(range.getKey(), lastSync + 1), range.getValue());
        }
        return Arrays.copyOf(bounds, count);
    }

    private static int append(long[] bounds, int count, long first, long last) {
        if (first > last) {
            return count;
        }
        bounds[count] = first;
        bounds[count + 1] = last;
        return count + 2;
    }
}
