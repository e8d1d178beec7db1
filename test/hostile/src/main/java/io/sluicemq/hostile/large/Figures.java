package io.sluicemq.hostile.large;

import io.sluicemq.hostile.large.SmallMessages.Stretch;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The throughput and latency of small messages over all intervals of one scenario. Not thread-safe. */
final class Figures {

    private static final double NANOS = 1e9;
    private static final double MICROS_PER_MILLI = 1e3;

    private final List<List<Stretch>> rounds = new ArrayList<>();

    void beginRound() {
        rounds.add(new ArrayList<>());
    }

    void add(Stretch stretch) {
        rounds.getLast().add(stretch);
    }

    private List<Stretch> all() {
        return rounds.stream().flatMap(List::stream).toList();
    }

    private static double seconds(List<Stretch> stretches) {
        return stretches.stream().mapToLong(Stretch::nanos).sum() / NANOS;
    }

    private static double rate(List<Stretch> stretches) {
        return stretches.stream().mapToLong(each -> each.lateMicros().length).sum() / seconds(stretches);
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
    String ratios(Figures other) {
        return IntStream.range(0, rounds.size())
                .mapToObj(i -> String.format(Locale.ROOT, "%.2f", rate(rounds.get(i)) / rate(other.rounds.get(i))))
                .collect(Collectors.joining(", "));
    }

    /** Returns the latency at a quantile, where 1 is the maximum. */
    double lateMillis(double part) {
        int[] all = all().stream().flatMapToInt(each -> IntStream.of(each.lateMicros())).sorted().toArray();
        return all.length == 0 ? Double.NaN : all[(int) Math.ceil(part * all.length) - 1] / MICROS_PER_MILLI;
    }
}
