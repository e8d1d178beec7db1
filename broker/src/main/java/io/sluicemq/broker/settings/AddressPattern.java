package io.sluicemq.broker.settings;

import java.util.Optional;

/**
 * An immutable pattern of dot-separated words, where {@code *} matches one word and {@code #} zero or more.
 *
 * <p>Specificity is decided by the leftmost word that differs in kind: a literal beats {@code *}, which beats the end
 * of the pattern, which beats {@code #}. In descending order: {@code a.b}, {@code a.*}, {@code a.*.#}, {@code a.#}. The
 * patterns {@code #.a.#} and {@code #.b.#} are equally specific.
 */
public final class AddressPattern implements Comparable<AddressPattern> {

    static final String ANY_WORD = "*";
    static final String ANY_WORDS = "#";

    private final String[] words;
    /** The specificity sort key: one letter per word, plus one for the end. */
    private final String kinds;

    private AddressPattern(String[] words) {
        this.words = words;
        StringBuilder letters = new StringBuilder();
        for (String word : words) {
            letters.append(switch (word) {
                case ANY_WORD -> 'b';
                case ANY_WORDS -> 'd';
                default -> 'a';
            });
        }
        this.kinds = letters.append('c').toString();
    }

    /** @throws IllegalArgumentException if the pattern is invalid */
    public static AddressPattern of(String text) {
        Optional<String> error = validate(text);
        if (error.isPresent()) {
            throw new IllegalArgumentException("'" + text + "' " + error.get());
        }
        return new AddressPattern(wordsOf(text));
    }

    /** Returns the syntax error, if any, phrased to follow the pattern: {@code has an empty word: …}. */
    public static Optional<String> validate(String text) {
        String before = "";
        for (String word : wordsOf(text)) {
            if (word.isEmpty()) {
                return Optional.of("has an empty word: expected dot-separated words, such as orders.*");
            }
            if (word.length() > 1 && (word.contains(ANY_WORD) || word.contains(ANY_WORDS))) {
                return Optional.of("has a wildcard inside the word '" + word
                        + "': expected '*' (one word) or '#' (any number of words) between dots");
            }
            if (word.equals(ANY_WORDS) && before.equals(ANY_WORDS)) {
                return Optional.of("has '#' twice in a row: use a single '#', which is equivalent");
            }
            before = word;
        }
        return Optional.empty();
    }

    static String[] wordsOf(String text) {
        return text.split("\\.", -1);
    }

    /** The array must not be modified. */
    String[] words() {
        return words;
    }

    /** Whether some name matches both patterns. */
    public boolean overlaps(AddressPattern other) {
        return overlap(words, 0, other.words, 0, new boolean[words.length + 1][other.words.length + 1]);
    }

    /** @param failed memoizes the index pairs already tried */
    private static boolean overlap(String[] one, int i, String[] two, int j, boolean[][] failed) {
        if (failed[i][j]) {
            return false;
        }
        failed[i][j] = true;
        boolean oneAny = i < one.length && one[i].equals(ANY_WORDS);
        boolean twoAny = j < two.length && two[j].equals(ANY_WORDS);
        if (i == one.length && j == two.length) {
            return true;
        }
        if (oneAny && overlap(one, i + 1, two, j, failed) || twoAny && overlap(one, i, two, j + 1, failed)) {
            return true;
        }
        if (i == one.length || j == two.length) {
            return false;
        }
        if (oneAny || twoAny) {
            return overlap(one, oneAny ? i : i + 1, two, twoAny ? j : j + 1, failed);
        }
        boolean same = one[i].equals(two[j]) || one[i].equals(ANY_WORD) || two[j].equals(ANY_WORD);
        return same && overlap(one, i + 1, two, j + 1, failed);
    }

    /** Orders more specific patterns first. Inconsistent with {@code equals}. */
    @Override
    public int compareTo(AddressPattern other) {
        return kinds.compareTo(other.kinds);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof AddressPattern pattern && toString().equals(pattern.toString());
    }

    @Override
    public int hashCode() {
        return toString().hashCode();
    }

    @Override
    public String toString() {
        return String.join(".", words);
    }
}
