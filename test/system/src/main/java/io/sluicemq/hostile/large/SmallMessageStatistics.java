package io.sluicemq.hostile.large;

import io.sluicemq.hostile.large.SmallMessageSender.Interval;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The throughput and latency of small messages over all intervals of one scenario. Not thread-safe. */
final class SmallMessageStatistics {

    private static final double NANOS = 1e9;
    private static final double MICROS_PER_MILLI = 1e3;

    private final List<List<Interval>> rounds = new ArrayList<>();

    void beginRound() {
        rounds.add(new ArrayList<>());
    }

    void add(Interval interval) {
        rounds.getLast().add(interval);
    }

    private List<Interval> all() {
        return rounds.stream().flatMap(List::stream).toList();
    }

    private static double seconds(List<Interval> intervals) {
        return intervals.stream().mapToLong(Interval::nanos).sum() / NANOS;
    }

    private static double rate(List<Interval> intervals) {
        return intervals.stream().mapToLong(each -> each.latencyMicros().length).sum() / seconds(intervals);
    }

    /** Returns the total duration of all intervals. */
    double seconds() {
        return seconds(all());
    }

    /** Returns messages per second. */
    double rate() {
        return rate(all());
    }

    /** Formats each round's rate relative to {@code other}. */
    String ratios(SmallMessageStatistics other) {
        return IntStream.range(0, rounds.size())
                .mapToObj(i -> String.format(Locale.ROOT, "%.2f", rate(rounds.get(i)) / rate(other.rounds.get(i))))
                .collect(Collectors.joining(", "));
    }

    /** Returns the latency at a quantile, where 1 is the maximum. */
    double latencyMillis(double quantile) {
        int[] all = all().stream().flatMapToInt(each -> IntStream.of(each.latencyMicros())).sorted().toArray();
        return all.length == 0 ? Double.NaN : all[(int) Math.ceil(quantile * all.length) - 1] / MICROS_PER_MILLI;
    }
}
