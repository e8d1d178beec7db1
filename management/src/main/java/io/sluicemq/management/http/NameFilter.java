package io.sluicemq.management.http;

import com.google.re2j.Matcher;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.util.Locale;
import java.util.function.Predicate;

/** Matches names by case-insensitive substring or by an RE2 expression, which runs in linear time. */
final class NameFilter {

    private static final int MAX_EXPRESSION_LENGTH = 200;
    private static final int MAX_REPETITIONS = 255;

    /** Bounds the work per character and the matcher's recursion depth. */
    private static final int MAX_PROGRAM_SIZE = 1000;

    /** A counted repetition. Group 1 is set if its operand may contain another; group 2 is the largest count. */
    private static final Pattern REPETITION = Pattern.compile("(\\)|\\\\E)?\\{(?:\\d+,)?(\\d+),?}");

    private NameFilter() {}

    /** @param name null to match every name */
    static Predicate<String> of(String name, boolean regex) {
        if (name == null) {
            return _ -> true;
        }
        if (regex) {
            Pattern pattern = compile(name);
            return each -> pattern.matcher(each).find();
        }
        String part = name.toLowerCase(Locale.ROOT);
        return each -> each.toLowerCase(Locale.ROOT).contains(part);
    }

    private static Pattern compile(String regex) {
        if (regex.length() > MAX_EXPRESSION_LENGTH) {
            throw ApiException.badRequest("regular expression exceeds " + MAX_EXPRESSION_LENGTH + " characters");
        }
        try {
            if (repetitions(regex) <= MAX_REPETITIONS) {
                Pattern pattern = Pattern.compile(regex);
                if (pattern.programSize() <= MAX_PROGRAM_SIZE) {
                    return pattern;
                }
            }
        } catch (PatternSyntaxException e) {
            throw ApiException.badRequest("invalid regular expression: " + e.getDescription());
        }
        throw ApiException.badRequest("regular expression is too complex; use smaller repetition counts");
    }

    /** Returns an upper bound. RE2/J expands repetitions when compiling, so nested ones could exhaust the heap. */
    private static double repetitions(String regex) {
        double bound = 1;
        for (Matcher repetition = REPETITION.matcher(regex); repetition.find();) {
            double count = Math.max(1, Double.parseDouble(repetition.group(2)));
            bound = repetition.group(1) == null ? Math.max(bound, count) : bound * count;
        }
        return bound;
    }
}
