package io.sluicemq.security;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.sluicemq.base.RegexComplexity;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An immutable pattern for the queue and exchange names that a permission covers. It has one of two forms:
 * <ul>
 * <li>dot-separated words that match the entire name, where {@code *} is one word and {@code #} is zero or more;
 * <li>{@value #REGEX} followed by an RE2 expression, which is unanchored by default as in RabbitMQ.
 * </ul>
 *
 * <p>Matching time is bounded by the size of the compiled pattern times the name length.
 */
public final class ResourceNamePattern {

    /** The prefix that marks a regular expression. */
    public static final String REGEX = "regex:";

    /** The maximum pattern length in characters. */
    public static final int MAX_LENGTH = 1_000;

    /** Bounds the memory that compiling a regular expression needs. */
    private static final int MAX_EXPANDED_LENGTH = 250_000;
    /** Bounds the work per character of a name. */
    private static final int MAX_PROGRAM_SIZE = 4_000;

    private static final String ANY_WORD = "*";
    private static final String ANY_WORDS = "#";

    private final String text;
    /** Empty for a regular expression. */
    private final String[] words;
    /** Null for a wildcard pattern. */
    private final @Nullable Pattern regex;
    private final boolean matchesAll;

    private ResourceNamePattern(String text, String[] words, @Nullable Pattern regex) {
        this.text = text;
        this.words = words;
        this.regex = regex;
        this.matchesAll =
                regex != null ? isMatchAll(regex.pattern()) : Arrays.equals(words, new String[] {ANY_WORDS});
    }

    private static boolean isMatchAll(String regex) {
        return regex.equals(".*") || regex.equals("^.*$") || regex.equals("^.*");
    }

    /** Compiles a pattern, or throws {@link IllegalArgumentException} with a message that starts with the pattern. */
    public static ResourceNamePattern of(String text) {
        if (text.isEmpty() || text.length() > MAX_LENGTH) {
            throw new IllegalArgumentException(
                    "a pattern of " + text.length() + " characters: expected 1 to " + MAX_LENGTH);
        }
        if (text.startsWith(REGEX)) {
            try {
                return new ResourceNamePattern(text, new String[0], compile(text));
            } catch (PatternSyntaxException e) {
                throw new IllegalArgumentException("'" + text + "' is not a valid RE2 regular expression (lookaround"
                        + " and backreferences are unsupported): " + e.getDescription(), e);
            }
        }
        String[] words = text.split("\\.", -1);
        for (int i = 0; i < words.length; i++) {
            String error = validateWord(words[i], i == 0 ? "" : words[i - 1]);
            if (error != null) {
                throw new IllegalArgumentException("'" + text + "' " + error);
            }
        }
        return new ResourceNamePattern(text, words, null);
    }

    private static Pattern compile(String text) {
        String regex = text.substring(REGEX.length());
        if (RegexComplexity.repetitions(regex) * regex.length() <= MAX_EXPANDED_LENGTH) {
            Pattern pattern = Pattern.compile(regex, Pattern.DOTALL);
            if (pattern.programSize() <= MAX_PROGRAM_SIZE) {
                return pattern;
            }
        }
        throw new IllegalArgumentException("'" + text + "' is too complex: use smaller repetition counts");
    }

    private static @Nullable String validateWord(String word, String previous) {
        if (word.isEmpty()) {
            return "has an empty word: expected dot-separated words, such as orders.*";
        }
        if (word.length() > 1 && (word.contains(ANY_WORD) || word.contains(ANY_WORDS))) {
            return "has a wildcard inside the word '" + word
                    + "': expected '*' (one word) or '#' (any number of words) between dots, or a regular expression after '"
                    + REGEX + "'";
        }
        if (word.equals(ANY_WORDS) && previous.equals(ANY_WORDS)) {
            return "has '#' twice in a row: use a single '#' wildcard";
        }
        return null;
    }

    public boolean matches(String name) {
        if (matchesAll) {
            return true;
        }
        // RabbitMQ's idiom for no access must not match the empty routing key of a topic.
        return regex == null ? match(name, false) : !regex.pattern().equals("^$") && regex.matcher(name).find();
    }

    /** Returns whether this covers every name that a binding key matches. False for any regex but match-all. */
    boolean matchesAllOf(String bindingKey) {
        return matchesAll || regex == null && match(bindingKey, true);
    }

    /** With {@code asKey}, {@code other} is a binding key and every expansion of its wildcards must match. */
    private boolean match(String other, boolean asKey) {
        String[] others = other.split("\\.", -1);
        int word = 0;
        int otherWord = 0;
        int lastAny = -1;
        int resumeAt = 0;
        while (otherWord < others.length) {
            if (word < words.length && words[word].equals(ANY_WORDS)) {
                lastAny = word++;
                resumeAt = otherWord;
            } else if (word < words.length && matchesWord(words[word], others[otherWord], asKey)) {
                word++;
                otherWord++;
            } else if (lastAny >= 0) {
                word = lastAny + 1;
                otherWord = ++resumeAt;
            } else {
                return false;
            }
        }
        while (word < words.length && words[word].equals(ANY_WORDS)) {
            word++;
        }
        return word == words.length;
    }

    private static boolean matchesWord(String word, String other, boolean asKey) {
        if (asKey && other.equals(ANY_WORDS)) {
            return false;
        }
        return word.equals(ANY_WORD) || word.equals(other) && !(asKey && other.equals(ANY_WORD));
    }

    /** Returns an equivalent regular expression, for the RabbitMQ-compatible HTTP API. */
    String regex() {
        if (regex != null) {
            return regex.pattern();
        }
        if (matchesAll) {
            return ".*";
        }
        StringBuilder all = new StringBuilder("^");
        boolean needsDot = false;
        for (int i = 0; i < words.length; i++) {
            if (words[i].equals(ANY_WORDS)) {
                // A leading '#' includes the dot after each word; any other '#' includes the dot before it.
                all.append(needsDot ? "(\\.[^.]*)*" : "([^.]*\\.)*");
            } else {
                all.append(needsDot ? "\\." : "").append(words[i].equals(ANY_WORD) ? "[^.]*" : quoted(words[i]));
                needsDot = true;
            }
        }
        return all.append('$').toString();
    }

    /**
     * Combines patterns into one regular expression, which matches no name if the list is empty.
     *
     * @throws IllegalArgumentException if a pattern is invalid
     */
    public static String regexOf(List<String> patterns) {
        List<String> each = patterns.stream().map(text -> of(text).regex()).toList();
        return switch (each.size()) {
            case 0 -> "^$";
            case 1 -> each.getFirst();
            default -> each.stream().map(regex -> "(" + regex + ")").collect(Collectors.joining("|"));
        };
    }

    private static String quoted(String word) {
        StringBuilder quoted = new StringBuilder();
        for (char c : word.toCharArray()) {
            if ("\\^$|?*+()[]{}".indexOf(c) >= 0) {
                quoted.append('\\');
            }
            quoted.append(c);
        }
        return quoted.toString();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof ResourceNamePattern pattern && text.equals(pattern.text);
    }

    @Override
    public int hashCode() {
        return text.hashCode();
    }

    @Override
    public String toString() {
        return text;
    }
}
