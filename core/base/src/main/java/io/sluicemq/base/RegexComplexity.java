package io.sluicemq.base;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks an RE2 expression before compilation, which expands counted repetitions and could exhaust the heap. */
public final class RegexComplexity {

    /** A counted repetition. Group 1 is set if its operand may contain another; group 2 is the largest count. */
    private static final Pattern REPETITION = Pattern.compile("(\\)|\\\\E)?\\{(?:\\d+,)?(\\d+),?}");

    private RegexComplexity() {}

    /** Returns an upper bound of the number of copies that compilation makes of any part of the expression. */
    public static double repetitions(String regex) {
        double bound = 1;
        for (Matcher repetition = REPETITION.matcher(regex); repetition.find();) {
            double count = Math.max(1, Double.parseDouble(repetition.group(2)));
            bound = repetition.group(1) == null ? Math.max(bound, count) : bound * count;
        }
        return bound;
    }
}
