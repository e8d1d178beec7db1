package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.MessageRates;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;

/** Counts messages in, out and acknowledged. Rates come from earlier samples, so counting needs no clock. */
@LoopOwned
public final class RateMeter {

    /** Minimum averaging window, once enough samples exist. */
    private static final long MIN_WINDOW_NANOS = TimeUnit.SECONDS.toNanos(5);

    private long recovered;
    private long in;
    private long out;
    private long acknowledged;
    private long removed;
    private long retried;

    private Totals earlier;
    private Totals later;

    private record Totals(long nanos, long in, long out, long acknowledged) {}

    /** @param nowNanos the loop's current time */
    public RateMeter(long nowNanos) {
        earlier = new Totals(nowNanos, 0, 0, 0);
        later = earlier;
    }

    public void countIn() {
        in++;
    }

    /** Counts messages that were loaded from the journal; they do not affect the rates. */
    public void countRecovered(long messages) {
        recovered += messages;
    }

    /** Returns the number of messages that came in or were recovered. */
    public long enqueued() {
        return recovered + in;
    }

    public long in() {
        return in;
    }

    public void countRemoved(long messages) {
        removed += messages;
    }

    public long removed() {
        return removed;
    }

    /** Counts a requeue that may be part of a redelivery loop. */
    public void countRetried() {
        retried++;
    }

    public long retried() {
        return retried;
    }

    public void countOut() {
        out++;
    }

    public void countAcknowledged() {
        acknowledged++;
    }

    /** Sets totals that are counted elsewhere. */
    public void setTotals(long inSum, long outSum, long acknowledgedSum) {
        in = inSum;
        out = outSum;
        acknowledged = acknowledgedSum;
    }

    /** Returns the columns of a queue's traffic samples. */
    public int[] totalsWith(int ready, int unacknowledged) {
        return new int[] {(int) in, (int) out, (int) acknowledged, ready, unacknowledged, 0};
    }

    /** Returns the totals and their rates per second. */
    public MessageRates sample(long nowNanos) {
        if (nowNanos - later.nanos >= MIN_WINDOW_NANOS) {
            earlier = later;
            later = new Totals(nowNanos, in, out, acknowledged);
        }
        double seconds = (nowNanos - earlier.nanos) / 1e9;
        if (seconds <= 0) {
            return new MessageRates(in, out, acknowledged, 0, 0, 0);
        }
        return new MessageRates(
                in, out, acknowledged, (in - earlier.in) / seconds, (out - earlier.out) / seconds,
                (acknowledged - earlier.acknowledged) / seconds);
    }
}
