package io.sluicemq.bench;

import org.HdrHistogram.Histogram;
import org.HdrHistogram.SingleWriterRecorder;

/** Creates latency histograms in microseconds, with three significant digits and a maximum of one hour. */
final class LatencyHistogramFactory {

    private static final long MAX_MICROS = 3_600_000_000L;
    private static final int DIGITS = 3;

    private LatencyHistogramFactory() {}

    static Histogram histogram() {
        return new Histogram(MAX_MICROS, DIGITS);
    }

    static SingleWriterRecorder recorder() {
        return new SingleWriterRecorder(MAX_MICROS, DIGITS);
    }

    /** Clamps to the recordable range; clock skew between cores can make a latency negative. */
    static long micros(long nanos) {
        return Math.min(MAX_MICROS, Math.max(0, nanos / 1000));
    }
}
