package io.sluicemq.broker.queue;

import io.sluicemq.api.admin.TrafficSample;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.concurrent.TimeUnit;

/**
 * The last three samples of a queue that holds messages. The traffic recorder samples a queue only in the intervals in
 * which it changes, so the samples of a slow queue are further apart, and its rates cover a longer time.
 */
@LoopOwned
final class BacklogTrend {

    static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(TrafficSample.INTERVAL_SECONDS);
    static final int MIN_MESSAGES = 10;

    private static final long MAX_QUIET_NANOS = TimeUnit.MINUTES.toNanos(10);
    /** Growth of less than a hundredth of the inflow is noise. */
    private static final int NOISE_DIVISOR = 100;
    private static final int MIN_RETRIES = 5;

    /** The totals of a queue at one time, or the difference of two such samples. */
    record Counts(long nanos, long in, long removed, long retried, long depth) {

        static Counts of(QueueState queue) {
            return new Counts(queue.loop().nanoTime(), queue.rates().in(), queue.rates().removed(),
                    queue.rates().retried(),
                    (long) queue.ready().size() + queue.unacked().size());
        }

        Counts minus(Counts other) {
            return new Counts(nanos - other.nanos, in - other.in, removed - other.removed, retried - other.retried,
                    depth - other.depth);
        }

        double perSecond(long count) {
            return count / Math.max(1, nanos / 1e9);
        }
    }

    private Counts first;
    private Counts middle;
    private Counts last;
    private int missingSamples = 3;

    /** Starts from the current totals, which give rates until the first samples exist. */
    BacklogTrend(QueueState queue) {
        first = Counts.of(queue);
        middle = first;
        last = first;
    }

    /** Returns false if the queue is empty, and so needs no trend. */
    boolean sample(QueueState queue) {
        Counts now = Counts.of(queue);
        if (now.depth == 0) {
            return false;
        }
        first = middle;
        middle = last;
        last = now;
        missingSamples = Math.max(0, missingSamples - 1);
        queue.consumers().all().forEach(each -> each.sampleProgress(now.nanos));
        return true;
    }

    /** The samples describe the present until the queue has been quiet for as long as they span. */
    private boolean isCurrent(Counts now) {
        return now.nanos - last.nanos <= Math.clamp(last.nanos - first.nanos, 2 * INTERVAL_NANOS, MAX_QUIET_NANOS);
    }

    Counts recentChange(Counts now) {
        return now.minus(isCurrent(now) ? first : last);
    }

    boolean isRising(Counts now) {
        return missingSamples == 0 && isCurrent(now) && now.depth >= MIN_MESSAGES
                && first.depth < middle.depth && middle.depth < Math.min(last.depth, now.depth)
                && (now.depth - first.depth) * NOISE_DIVISOR >= now.in - first.in;
    }

    /** A single return of many messages is no loop, so the retries must continue or outnumber the messages. */
    boolean isLooping(Counts now) {
        Counts change = recentChange(now);
        boolean continues = first.retried < middle.retried && middle.retried < last.retried;
        return now.depth > 0 && change.retried > change.removed
                && change.retried >= (continues ? MIN_RETRIES : 2 * (MIN_RETRIES + now.depth));
    }
}
