package io.sluicemq.api;

import io.sluicemq.base.Distribution;
import io.sluicemq.base.Histogram;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;

/**
 * Counts one event loop's publisher confirms and samples their latency. To avoid reading the clock for every message,
 * one confirm in {@value #SAMPLED} is timed, with at most one sample in flight.
 *
 * <p>A sample that is still outstanding after a minute is recorded with its elapsed time and replaced.
 */
@LoopOwned
public final class Answers {

    static final int SAMPLED = 256;
    private static final long LONGEST_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Loop loop;
    private final Histogram latency = Histogram.ofLatencies();
    private long owed;
    private long given;
    private long refused;
    private Completion sample;
    private long sampledNanos;

    public Answers(Loop loop) {
        this.loop = loop;
    }

    void owes(Completion completion) {
        if (owed++ % SAMPLED == 0) {
            long now = loop.nanoTime();
            if (sample == null) {
                begin(completion, now);
            } else if (now - sampledNanos > LONGEST_NANOS) {
                latency.record(now - sampledNanos);
                begin(completion, now);
            }
        }
    }

    private void begin(Completion completion, long now) {
        sample = completion;
        sampledNanos = now;
    }

    void gave(Completion completion, boolean refusal) {
        given++;
        if (refusal) {
            refused++;
        }
        if (completion == sample) {
            sample = null;
            latency.record(loop.nanoTime() - sampledNanos);
        }
    }

    /** Returns the number of publishes confirmed or rejected so far. */
    public long given() {
        return given;
    }

    public long refused() {
        return refused;
    }

    public long outstanding() {
        return owed - given;
    }

    public Distribution latencyNanos() {
        return latency.snapshot();
    }
}
