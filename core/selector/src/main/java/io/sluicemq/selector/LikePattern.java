package io.sluicemq.selector;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An immutable LIKE pattern: a sequence of segments separated by {@code %}. The first and last segments are anchored,
 * and each other segment matches at its earliest position. Matching takes linear time unless such an inner segment
 * contains {@code _} and is longer than 64 characters; see {@link #passes}.
 */
final class LikePattern {

    private static final int ONE = -1;
    private static final int MANY = -2;
    private static final int NO_MATCH = -1;
    private static final int[] NO_ALPHABET = {};
    private static final long[] NO_MASKS = {};

    private final Segment[] segments;

    /** @param parts code points and wildcards; no two MANY in a row */
    private LikePattern(int[] parts) {
        List<Segment> all = new ArrayList<>();
        int start = 0;
        for (int i = 0; i <= parts.length; i++) {
            if (i == parts.length || parts[i] == MANY) {
                all.add(new Segment(Arrays.copyOfRange(parts, start, i)));
                start = i + 1;
            }
        }
        segments = all.toArray(Segment[]::new);
    }

    /**
     * @param escape the escape code point, or a negative number for none
     * @return null if the pattern ends with a dangling escape character
     */
    static @Nullable LikePattern of(String text, int escape) {
        int[] parts = new int[text.length()];
        int count = 0;
        for (int i = 0; i < text.length();) {
            int character = text.codePointAt(i);
            i += Character.charCount(character);
            if (character == escape) {
                if (i == text.length()) {
                    return null;
                }
                character = text.codePointAt(i);
                i += Character.charCount(character);
                parts[count++] = character;
            } else if (character == '_') {
                parts[count++] = ONE;
            } else if (character != '%') {
                parts[count++] = character;
            } else if (count == 0 || parts[count - 1] != MANY) {
                parts[count++] = MANY;
            }
        }
        return new LikePattern(Arrays.copyOf(parts, count));
    }

    /** Returns how often the search for the inner segments may examine each character of a text. */
    int passes() {
        int passes = 0;
        for (int i = 1; i < segments.length - 1; i++) {
            passes = Math.max(passes, segments[i].isLinear() ? 2 : segments[i].parts.length);
        }
        return passes;
    }

    boolean matches(String text) {
        int at = segments[0].matchAt(text, 0);
        int last = segments.length - 1;
        if (last == 0) {
            return at == text.length();
        }
        for (int i = 1; i < last && at != NO_MATCH; i++) {
            at = segments[i].find(text, at);
        }
        return at != NO_MATCH && segments[last].matchesEnd(text, at);
    }

    private static final class Segment {

        private final int[] parts;
        /** The Knuth-Morris-Pratt failure function; null if the segment contains a wildcard. */
        private final int @Nullable [] fallback;

        /** The distinct parts of a short segment with a wildcard, which sorts first; otherwise empty. */
        private int[] alphabet = NO_ALPHABET;

        /** The positions of each part of the alphabet, as bits. */
        private long[] masks = NO_MASKS;

        Segment(int[] parts) {
            this.parts = parts;
            fallback = Arrays.stream(parts).anyMatch(part -> part == ONE) ? null : new int[parts.length];
            for (int i = 1; fallback != null && i < parts.length; i++) {
                fallback[i] = advance(fallback[i - 1], parts[i]);
            }
            if (fallback == null && isLinear()) {
                alphabet = Arrays.stream(parts).sorted().distinct().toArray();
                masks = new long[alphabet.length];
                for (int i = 0; i < parts.length; i++) {
                    masks[Arrays.binarySearch(alphabet, parts[i])] |= 1L << i;
                }
            }
        }

        boolean isLinear() {
            return fallback != null || parts.length <= Long.SIZE;
        }

        /** The shift-and algorithm: bit {@code i} of the state is set if the first {@code i + 1} parts match. */
        private int findBitParallel(String text, int from) {
            long state = 0;
            for (int at = from; at < text.length();) {
                int character = text.codePointAt(at);
                at += Character.charCount(character);
                int index = Arrays.binarySearch(alphabet, character);
                state = ((state << 1) | 1) & (masks[0] | masks[Math.max(0, index)]);
                if (state >>> (parts.length - 1) != 0) {
                    return at;
                }
            }
            return NO_MATCH;
        }

        /** Returns the length of the matched prefix after one more character. */
        private int advance(int matched, int character) {
            int length = matched;
            while (length > 0 && parts[length] != character) {
                length = Objects.requireNonNull(fallback)[length - 1];
            }
            return parts[length] == character ? length + 1 : 0;
        }

        /** Returns the end of the match that starts at {@code start}, or NO_MATCH. */
        int matchAt(String text, int start) {
            int at = start;
            for (int part : parts) {
                if (at == text.length()) {
                    return NO_MATCH;
                }
                int character = text.codePointAt(at);
                if (part != ONE && part != character) {
                    return NO_MATCH;
                }
                at += Character.charCount(character);
            }
            return at;
        }

        /** Returns the end of the first match at or after {@code from}, or NO_MATCH. The segment is not empty. */
        int find(String text, int from) {
            if (masks.length > 0) {
                return findBitParallel(text, from);
            }
            int matched = 0;
            int end = NO_MATCH;
            for (int at = from; end == NO_MATCH && at < text.length();) {
                int character = text.codePointAt(at);
                int next = at + Character.charCount(character);
                if (fallback == null) {
                    end = matchAt(text, at);
                } else {
                    matched = advance(matched, character);
                    end = matched == parts.length ? next : NO_MATCH;
                }
                at = next;
            }
            return end;
        }

        /** Returns whether the text ends with a match that starts at or after {@code from}. */
        boolean matchesEnd(String text, int from) {
            int start = text.length();
            for (int i = 0; i < parts.length && start > from; i++) {
                start -= Character.charCount(text.codePointBefore(start));
            }
            return matchAt(text, start) != NO_MATCH;
        }
    }
}
