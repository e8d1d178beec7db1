package io.sluicemq.base;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An immutable pattern of dot-separated words, where the word {@code *} matches one word and {@code #} zero or more.
 * ActiveMQ's {@code >} is a synonym of {@code #}. Every other word is a literal, including the empty word and
 * {@code a*}. Each comparison takes time proportional to the product of the two lengths at most, so clients may choose
 * both.
 */
public final class WildcardPattern {

    /**
     * The leftmost word that differs in kind decides: a literal beats {@code *}, which beats the end of the pattern,
     * which beats {@code #}. In this order: {@code a.b}, {@code a.*}, {@code a.*.#}, {@code a.#}. The patterns
     * {@code #.a.#} and {@code #.b.#} are equally specific.
     */
    public static final Comparator<WildcardPattern> MOST_SPECIFIC_FIRST = Comparator.comparing(WildcardPattern::kinds);

    private static final String ANY_WORD = "*";
    private static final String ANY_WORDS = "#";

    private final String text;
    private final String[] words;
    /**
     * The same pattern with a {@code #} on both sides of each {@code *} that borders on one, directly or through other
     * stars. Equivalent forms such as {@code #.*} and {@code *.#} then align word by word with any pattern they cover.
     */
    private final String[] padded;

    private WildcardPattern(String text, String[] words) {
        this.text = text;
        this.words = words;
        this.padded = pad(words);
    }

    /** Accepts any text; see {@link #validate}. The empty text is one empty word, as in the name of a queue. */
    public static WildcardPattern of(String text) {
        String normal = normalize(text);
        return new WildcardPattern(normal, normal.split("\\.", -1));
    }

    /** Replaces each word {@code >} with {@code #}, which is the only form that a topic exchange understands. */
    public static String normalize(String text) {
        return text.indexOf('>') < 0
                ? text
                : Arrays.stream(text.split("\\.", -1))
                        .map(word -> word.equals(">") ? ANY_WORDS : word)
                        .collect(Collectors.joining("."));
    }

    /** Like {@link #of}, but the empty key has no words, as in a topic exchange (AMQP 0-9-1 §3.1.3.3). */
    public static WildcardPattern ofBindingKey(String key) {
        return key.isEmpty() ? new WildcardPattern(key, new String[0]) : of(key);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof WildcardPattern that && Arrays.equals(words, that.words);
    }

    @Override
    public int hashCode() {
        return text.hashCode();
    }

    private static String[] pad(String[] words) {
        List<String> padded = new ArrayList<>();
        int start = 0;
        while (start < words.length) {
            int end = start + 1;
            while (isWildcard(words[start]) && end < words.length && isWildcard(words[end])) {
                end++;
            }
            List<String> run = Arrays.asList(words).subList(start, end);
            if (run.contains(ANY_WORDS)) {
                padded.add(ANY_WORDS);
                run.stream().filter(ANY_WORD::equals).forEach(star -> Collections.addAll(padded, star, ANY_WORDS));
            } else {
                padded.addAll(run);
            }
            start = end;
        }
        return padded.toArray(String[]::new);
    }

    private static boolean isWildcard(String word) {
        return word.equals(ANY_WORD) || word.equals(ANY_WORDS);
    }

    /** Returns the mistake in a configured pattern, if any, phrased to follow it: {@code has an empty word: …}. */
    public static Optional<String> validate(String text) {
        if (("." + text + ".").contains("..")) {
            return Optional.of("has an empty word: expected dot-separated words, such as orders.*");
        }
        if (("." + text + ".").contains(".#.#.")) {
            return Optional.of("has '#' twice in a row: use a single '#', which is equivalent");
        }
        return validateWildcards(text);
    }

    /** Like {@link #validate}, but reports only a wildcard character that is not a word of its own. */
    public static Optional<String> validateWildcards(String text) {
        return Arrays.stream(normalize(text).split("\\.", -1))
                .filter(word -> !isWildcard(word) && hasWildcardCharacter(word))
                .findFirst()
                .map(word -> "has a wildcard inside the word '" + word
                        + "': expected '*' (one word) or '#' (any number of words) between dots");
    }

    public static boolean hasWildcardCharacter(String text) {
        return text.contains(ANY_WORD) || normalize(text).contains(ANY_WORDS);
    }

    /** Returns the words before the first wildcard, each followed by a dot: {@code a.b.} for {@code a.b.*.c}. */
    public String literalPrefix() {
        return Arrays.stream(words).takeWhile(word -> !isWildcard(word)).map(word -> word + ".")
                .collect(Collectors.joining());
    }

    /** Whether the pattern matches the entire name, whose words are all literals. Allocates nothing. */
    public boolean matches(String name) {
        return align(name, 0, false);
    }

    /** Whether this pattern matches every name that {@code other} matches. {@code a.#} covers {@code a.*.c}. */
    public boolean covers(WildcardPattern other) {
        return align(other.text, other.words.length == 0 ? 1 : 0, true);
    }

    /**
     * Matches word by word. After a mismatch the latest {@code #} takes one more word; an earlier one never needs to.
     *
     * @param start the offset of the first word; an offset beyond the text's length means that no word is left
     * @param isPattern whether a {@code #} in the text stands for any number of words, which only {@code #} can match
     */
    private boolean align(String other, int start, boolean isPattern) {
        int word = 0;
        int at = start;
        int retryWord = -1;
        int retryAt = 0;
        while (at <= other.length() || word < padded.length) {
            if (word < padded.length && padded[word].equals(ANY_WORDS)) {
                retryWord = ++word;
                retryAt = at;
            } else if (word < padded.length && at <= other.length() && accepts(padded[word], other, at, isPattern)) {
                word++;
                at = endOfWord(other, at) + 1;
            } else if (retryWord >= 0 && retryAt <= other.length()) {
                word = retryWord;
                retryAt = endOfWord(other, retryAt) + 1;
                at = retryAt;
            } else {
                return false;
            }
        }
        return true;
    }

    private static boolean accepts(String word, String other, int at, boolean isPattern) {
        return word.equals(ANY_WORD) ? !(isPattern && isWordAt(ANY_WORDS, other, at)) : isWordAt(word, other, at);
    }

    private static boolean isWordAt(String word, String text, int at) {
        return text.startsWith(word, at) && endOfWord(text, at) == at + word.length();
    }

    private static int endOfWord(String text, int at) {
        int dot = text.indexOf('.', at);
        return dot < 0 ? text.length() : dot;
    }

    /** Whether some name matches both patterns. {@code a.*} and {@code *.b} overlap in {@code a.b}. */
    public boolean overlaps(WildcardPattern other) {
        String[] others = other.words;
        // Whether the first i words of this pattern and the first j words of the other can match the same text.
        boolean[][] aligned = new boolean[words.length + 2][others.length + 2];
        aligned[0][0] = true;
        for (int i = 0; i <= words.length; i++) {
            for (int j = 0; j <= others.length; j++) {
                if (i < words.length && words[i].equals(ANY_WORDS)
                        || j < others.length && others[j].equals(ANY_WORDS)) {
                    // The '#' either ends or takes the next word of the other pattern.
                    aligned[i + 1][j] |= aligned[i][j];
                    aligned[i][j + 1] |= aligned[i][j];
                } else if (i < words.length && j < others.length && canBeEqual(words[i], others[j])) {
                    aligned[i + 1][j + 1] |= aligned[i][j];
                }
            }
        }
        return aligned[words.length][others.length];
    }

    private static boolean canBeEqual(String one, String two) {
        return one.equals(two) || one.equals(ANY_WORD) || two.equals(ANY_WORD);
    }

    /** The sort key for specificity: one letter per word, plus one for the end. */
    private String kinds() {
        return Arrays.stream(words).map(word -> switch (word) {
            case ANY_WORD -> "b";
            case ANY_WORDS -> "d";
            default -> "a";
        }).collect(Collectors.joining("", "", "c"));
    }

    @Override
    public String toString() {
        return text;
    }
}
