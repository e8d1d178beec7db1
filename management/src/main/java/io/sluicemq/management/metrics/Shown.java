package io.sluicemq.management.metrics;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.ToDoubleFunction;

/** Splits items into the top N, which get their own metric series, and the others, which are aggregated. */
record Shown<T>(List<T> named, List<T> others) {

    /**
     * Selects up to {@code max} items, taking the highest remaining item from each ranking in rotation.
     *
     * @param ties the tie-breaker
     * @param orders the scoring functions; items that score 0 in all of them come last
     */
    static <T> Shown<T> of(List<T> all, int most, Comparator<T> ties, List<ToDoubleFunction<T>> orders) {
        if (all.size() <= most) {
            return new Shown<>(List.copyOf(all), List.of());
        }
        List<Iterator<T>> lines = new ArrayList<>();
        for (ToDoubleFunction<T> order : orders) {
            lines.add(all.stream()
                    .filter(each -> order.applyAsDouble(each) > 0)
                    .sorted(Comparator.comparingDouble(order).reversed().thenComparing(ties))
                    .iterator());
        }
        Set<T> chosen = new LinkedHashSet<>();
        while (chosen.size() < most && lines.stream().anyMatch(Iterator::hasNext)) {
            for (Iterator<T> line : lines) {
                boolean found = false;
                while (!found && line.hasNext() && chosen.size() < most) {
                    found = chosen.add(line.next());
                }
            }
        }
        all.stream().sorted(ties).filter(each -> !chosen.contains(each)).limit(most - chosen.size()).toList()
                .forEach(chosen::add);
        return new Shown<>(
                List.copyOf(chosen), all.stream().filter(each -> !chosen.contains(each)).toList());
    }
}
