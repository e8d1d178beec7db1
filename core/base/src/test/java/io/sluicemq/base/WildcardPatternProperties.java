package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

/** Compares the patterns with a naive model, which expands wildcards and matches by recursion. */
class WildcardPatternProperties {

    @Property
    void shouldMatchLikeTheModel(@ForAll("patterns") List<String> pattern, @ForAll("names") List<String> name) {
        assertThat(compile(pattern).matches(String.join(".", name))).isEqualTo(matches(pattern, name));
    }

    @Property
    void shouldCoverLikeTheModel(@ForAll("patterns") List<String> wide, @ForAll("patterns") List<String> narrow) {
        assertThat(compile(wide).covers(compile(narrow))).isEqualTo(covers(wide, narrow));
    }

    @Property
    void shouldOverlapLikeTheModel(@ForAll("patterns") List<String> one, @ForAll("patterns") List<String> two) {
        assertThat(compile(one).overlaps(compile(two))).isEqualTo(overlaps(one, two));
    }

    /** Few random pairs cover each other, so the small ones are all checked. */
    @Example
    @Tag("full")
    void shouldAgreeWithTheModelOnAllShortPatterns() {
        List<List<String>> all = new ArrayList<>(List.of(List.of()));
        for (int i = 0; all.get(i).size() < 4; i++) {
            for (String word : List.of("a", "b", "*", "#")) {
                all.add(concat(all.get(i), List.of(word)));
            }
        }
        for (List<String> one : all) {
            WildcardPattern pattern = compile(one);
            assertThat(all).as("disagreements with %s", one).noneMatch(two -> {
                WildcardPattern other = compile(two);
                return pattern.covers(other) != covers(one, two) || pattern.overlaps(other) != overlaps(one, two);
            });
        }
    }

    @Example
    void shouldTreatTheEmptyTextAsOneWordExceptInABindingKey() {
        assertThat(WildcardPattern.of("*").matches("")).isTrue();
        assertThat(WildcardPattern.of("*").covers(WildcardPattern.of(""))).isTrue();
        assertThat(WildcardPattern.of("*").covers(WildcardPattern.ofBindingKey(""))).isFalse();
    }

    @Example
    void shouldComparePathologicalPatternsInPolynomialTime() {
        WildcardPattern pattern = WildcardPattern.of("#.a.".repeat(100) + "b");
        assertThat(pattern.matches("a.".repeat(200) + "c")).isFalse();
        assertThat(pattern.covers(WildcardPattern.of("a.#.".repeat(200) + "c"))).isFalse();
        assertThat(pattern.overlaps(WildcardPattern.of("a.#.".repeat(200) + "c"))).isFalse();
    }

    /** Excludes the pattern of one empty word, which has the same text as the pattern without words. */
    @Provide
    Arbitrary<List<String>> patterns() {
        return Arbitraries.of("*", "#", "a", "b", "ab", "").list().ofMaxSize(6)
                .filter(words -> !words.equals(List.of("")));
    }

    @Provide
    Arbitrary<List<String>> names() {
        return Arbitraries.of("a", "b", "ab", "", "*", "#").list().ofMinSize(1).ofMaxSize(6);
    }

    private static WildcardPattern compile(List<String> words) {
        return WildcardPattern.ofBindingKey(String.join(".", words));
    }

    private static boolean matches(List<String> pattern, List<String> name) {
        if (pattern.isEmpty()) {
            return name.isEmpty();
        }
        if (pattern.getFirst().equals("#")) {
            return matches(rest(pattern), name) || !name.isEmpty() && matches(pattern, rest(name));
        }
        return !name.isEmpty() && (pattern.getFirst().equals("*") || pattern.getFirst().equals(name.getFirst()))
                && matches(rest(pattern), rest(name));
    }

    /** A word that occurs in no pattern is the hardest to match, and more of them than stars change nothing. */
    private static boolean covers(List<String> wide, List<String> narrow) {
        int any = narrow.indexOf("#");
        if (any < 0) {
            return matches(wide, narrow.stream().map(word -> word.equals("*") ? "other" : word).toList());
        }
        List<String> head = narrow.subList(0, any);
        for (int length = 0; length <= Collections.frequency(wide, "*") + 1; length++) {
            if (!covers(wide, concat(head, narrow.subList(any + 1, narrow.size())))) {
                return false;
            }
            head = concat(head, List.of("other"));
        }
        return true;
    }

    private static boolean overlaps(List<String> one, List<String> two) {
        if (!one.isEmpty() && one.getFirst().equals("#")) {
            return overlaps(rest(one), two) || !two.isEmpty() && overlaps(one, rest(two));
        }
        if (!two.isEmpty() && two.getFirst().equals("#")) {
            return overlaps(two, one);
        }
        if (one.isEmpty() || two.isEmpty()) {
            return one.isEmpty() && two.isEmpty();
        }
        return (one.getFirst().equals("*") || matches(two.subList(0, 1), one.subList(0, 1)))
                && overlaps(rest(one), rest(two));
    }

    private static List<String> rest(List<String> words) {
        return words.subList(1, words.size());
    }

    private static List<String> concat(List<String> head, List<String> tail) {
        return Stream.concat(head.stream(), tail.stream()).toList();
    }
}
