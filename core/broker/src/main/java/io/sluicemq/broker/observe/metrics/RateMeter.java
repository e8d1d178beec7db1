package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.MessageCounter;
import io.sluicemq.api.MessageMeter;
import io.sluicemq.base.LoopOwned;

/** The meter of a queue, which also counts the messages that were recovered, removed and retried. */
@LoopOwned
public final class RateMeter extends MessageMeter {

    private long recovered;
    private long removed;
    private long retried;

    public RateMeter(long nowNanos, MessageMeter host) {
        super(nowNanos, host);
    }

    /** The virtual host counts a publish once, and not for each of its queues. */
    public void countIn() {
        addWithoutParent(MessageCounter.PUBLISH, 1);
    }

    /** Counts messages that were loaded from the journal; they do not affect the rates. */
    public void countRecovered(long messages) {
        recovered += messages;
    }

    /** Returns the number of messages that came in or were recovered. */
    public long enqueued() {
        return recovered + in();
    }

    public long in() {
        return total(MessageCounter.PUBLISH);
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

    public void countAcknowledged() {
        count(MessageCounter.ACK);
    }

    /** Returns the columns of a queue's traffic samples. */
    public int[] totalsWith(int ready, int unacknowledged) {
        return new int[] {(int) in(), (int) out(), (int) total(MessageCounter.ACK), ready, unacknowledged, 0};
    }
}
