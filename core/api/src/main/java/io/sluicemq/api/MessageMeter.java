package io.sluicemq.api;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.StripedCounter;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Keeps the {@link MessageCounter}s of one subject. Rates come from earlier samples, so counting needs no clock. */
@LoopOwned
public class MessageMeter {

    /** Shared by all idle meters, and never written. */
    private static final long[] ZEROS = new long[MessageCounter.COUNT];

    private final @Nullable MessageMeter parent;
    private long @Nullable [] totals;
    private long[] earlier = ZEROS;
    private long[] later = ZEROS;
    private long earlierNanos;
    private long laterNanos;

    /**
     * @param nowNanos the loop's current time
     * @param parent a meter of the same loop that includes this one's counts, and keeps them after its end
     */
    public MessageMeter(long nowNanos, @Nullable MessageMeter parent) {
        this.parent = parent;
        this.earlierNanos = nowNanos;
        this.laterNanos = nowNanos;
    }

    public final void count(MessageCounter counter) {
        add(counter, 1);
    }

    public final void add(MessageCounter counter, long messages) {
        for (MessageMeter each = this; each != null; each = each.parent) {
            each.addWithoutParent(counter, messages);
        }
    }

    protected final void addWithoutParent(MessageCounter counter, long messages) {
        if (totals == null) {
            totals = new long[MessageCounter.COUNT];
        }
        totals[counter.ordinal()] += messages;
    }

    /** Counts a message for a consumer. */
    public final void countDelivery(boolean presettled, boolean redelivered) {
        countOut(presettled ? MessageCounter.DELIVER_NO_ACK : MessageCounter.DELIVER, redelivered);
    }

    /** Counts a get that has found a message. */
    public final void countGet(boolean presettled, boolean redelivered) {
        countOut(presettled ? MessageCounter.GET_NO_ACK : MessageCounter.GET, redelivered);
    }

    private void countOut(MessageCounter counter, boolean redelivered) {
        count(counter);
        if (redelivered) {
            count(MessageCounter.REDELIVER);
        }
    }

    /** @param returned whether the producer is told that its message has reached no queue */
    public final void countUnroutable(boolean returned) {
        count(returned ? MessageCounter.RETURN_UNROUTABLE : MessageCounter.DROP_UNROUTABLE);
    }

    protected final long total(MessageCounter counter) {
        return totals == null ? 0 : totals[counter.ordinal()];
    }

    protected final long out() {
        return totals == null ? 0 : MessageRates.outOf(totals);
    }

    /** Returns the totals and their rates per second. */
    public final MessageRates sample(long nowNanos) {
        long[] now = totals == null || Arrays.equals(totals, later) ? later : totals.clone();
        if (nowNanos - laterNanos >= StripedCounter.MIN_RATE_WINDOW_NANOS) {
            earlier = later;
            earlierNanos = laterNanos;
            later = now;
            laterNanos = nowNanos;
        }
        if (totals == null) {
            return MessageRates.NONE;
        }
        double seconds = (nowNanos - earlierNanos) / 1e9;
        double[] rates = new double[now.length];
        for (int i = 0; seconds > 0 && i < now.length; i++) {
            rates[i] = (now[i] - earlier[i]) / seconds;
        }
        return new MessageRates(now, rates);
    }
}
