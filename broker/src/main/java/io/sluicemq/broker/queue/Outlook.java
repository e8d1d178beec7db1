package io.sluicemq.broker.queue;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;

/**
 * The scan position of a filtering consumer or browser in each priority level, plus the messages requeued before that
 * position. It lets the consumer examine each message once, in order. Owned by the queue's loop.
 */
final class Outlook {

    /** With more requeued messages than this, the cursor rewinds to the first of them. */
    private static final int MOST_RETURNED = 1024;

    private long[] cursors = {};
    /** Sequence numbers requeued before the position, by level; elements may be null. */
    private final List<TreeSet<Long>> returned = new ArrayList<>(0);
    /** The level for which it awaits a journal read; negative if none. */
    int waitsAt = -1;
    /** Serial number of the last read made for this consumer. */
    long lastRead;
    /** Size of its next read, in messages. */
    int batch = LEAST_BATCH;

    static final int LEAST_BATCH = 16;

    /** Whether the scan budget ran out, so that it continues in a later loop iteration. */
    boolean pauses;

    boolean waits() {
        return waitsAt >= 0;
    }

    /** Returns the sequence number below which only requeued messages can match. */
    long cursor(int level) {
        return level < cursors.length ? cursors[level] : 0;
    }

    /** Returns the lowest requeued sequence number; {@link Long#MAX_VALUE} if none. */
    long firstReturned(int level) {
        TreeSet<Long> back = level < returned.size() ? returned.get(level) : null;
        return back == null || back.isEmpty() ? Long.MAX_VALUE : back.first();
    }

    /** Returns the lowest sequence number not yet scanned. */
    long next(int level) {
        return Math.min(cursor(level), firstReturned(level));
    }

    /** Marks this message, and all earlier ones that were not requeued, as scanned. */
    void passed(int level, long sequence) {
        if (sequence >= cursor(level)) {
            reach(level, sequence + 1);
        } else if (level < returned.size() && returned.get(level) != null) {
            returned.get(level).remove(sequence);
        }
    }

    void reach(int level, long sequence) {
        if (level >= cursors.length) {
            cursors = Arrays.copyOf(cursors, level + 1);
        }
        cursors[level] = Math.max(cursors[level], sequence);
    }

    /** Returns whether everything below each level's end has been scanned. */
    boolean isBehind(long[] ends) {
        for (int level = 0; level < ends.length; level++) {
            if (next(level) < ends[level]) {
                return false;
            }
        }
        return true;
    }

    void cameBack(int level, long sequence) {
        if (sequence >= cursor(level)) {
            return;
        }
        while (returned.size() <= level) {
            returned.add(null);
        }
        TreeSet<Long> back = returned.get(level);
        if (back == null) {
            back = new TreeSet<>();
            returned.set(level, back);
        }
        back.add(sequence);
        if (back.size() > MOST_RETURNED) {
            cursors[level] = back.first();
            back.clear();
        }
    }

    void restart() {
        cursors = new long[0];
        returned.clear();
    }
}
