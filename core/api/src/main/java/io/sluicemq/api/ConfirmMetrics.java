package io.sluicemq.api;

import io.sluicemq.base.Histogram;
import io.sluicemq.base.HistogramData;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Counts one event loop's publisher confirms and samples their latency. To avoid reading the clock for every message,
 * one confirm in {@value #SAMPLE_INTERVAL} is timed, with at most one sample in flight.
 *
 * <p>A sample that is still outstanding after a minute is recorded with its elapsed time and replaced.
 */
@LoopOwned
public final class ConfirmMetrics {

    /** The metrics of a loop and the meter of a virtual host, as one reference, because each publish holds it. */
    public record Scope(ConfirmMetrics metrics, MessageMeter meter) {

        void onCompleted(Completion completion, boolean isRejected) {
            metrics.onCompleted(completion, isRejected);
            if (!isRejected) {
                meter.count(MessageCounter.CONFIRM);
            }
        }
    }

    static final int SAMPLE_INTERVAL = 256;
    private static final long MAX_SAMPLE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Loop loop;
    private final Histogram latency = Histogram.ofLatencies();
    private long requested;
    private long completed;
    private long rejected;
    private @Nullable Completion sample;
    private long sampleStartNanos;

    public ConfirmMetrics(Loop loop) {
        this.loop = loop;
    }

    void onRequested(Completion completion) {
        if (requested++ % SAMPLE_INTERVAL == 0) {
            long now = loop.nanoTime();
            if (sample == null) {
                startSample(completion, now);
            } else if (now - sampleStartNanos > MAX_SAMPLE_NANOS) {
                latency.record(now - sampleStartNanos);
                startSample(completion, now);
            }
        }
    }

    private void startSample(Completion completion, long now) {
        sample = completion;
        sampleStartNanos = now;
    }

    void onCompleted(Completion completion, boolean isRejected) {
        completed++;
        if (isRejected) {
            rejected++;
        }
        if (completion == sample) {
            sample = null;
            latency.record(loop.nanoTime() - sampleStartNanos);
        }
    }

    /** Returns the number of publishes confirmed or rejected so far. */
    public long completed() {
        return completed;
    }

    public long rejected() {
        return rejected;
    }

    public long outstanding() {
        return requested - completed;
    }

    public HistogramData latencyNanos() {
        return latency.snapshot();
    }
}
