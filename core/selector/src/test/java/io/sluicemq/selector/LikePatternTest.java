package io.sluicemq.selector;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LikePatternTest {

    private static final String EMOJI = Character.toString(0x1F600);

    private final SplittableRandom random = new SplittableRandom(1);

    private String randomText(int maxLength, String... alphabet) {
        StringBuilder text = new StringBuilder();
        random.ints(random.nextInt(maxLength + 1), 0, alphabet.length).forEach(i -> text.append(alphabet[i]));
        return text.toString();
    }

    @Test
    void shouldAgreeWithRegularExpressions() {
        for (int i = 0; i < 20_000; i++) {
            String pattern = randomText(8, "a", "a", "a", EMOJI, "%", "%", "_");
            String text = randomText(10, "a", "a", EMOJI);
            assertThat(LikePattern.of(pattern, -1).matches(text)).as("'%s' LIKE '%s'", text, pattern)
                    .isEqualTo(text.matches(pattern.replace("_", ".").replace("%", ".*")));
        }
    }

    /** A backtracking matcher needs 3 × 10^10 steps for each of these. */
    @Test
    void shouldMatchLongLiteralsInLinearTime() {
        String text = "a".repeat(2_000_000);
        for (String end : new String[] {"b", "b%", "_b"}) {
            LikePattern pattern = LikePattern.of("%" + "a".repeat(15_000) + end, -1);
            assertThat(pattern.matches(text)).isFalse();
            assertThat(pattern.matches(text + "b")).isTrue();
            assertThat(pattern.passes()).isLessThanOrEqualTo(2);
        }
    }

    @Test
    void shouldCountPropertyComparisonsAndWildcardSearchesAsPasses() throws InvalidSelectorException {
        CompiledSelector selector = (CompiledSelector) SelectorCompiler.parse("a = b OR a LIKE '%a_a_b%'");
        assertThat(selector.passes()).isEqualTo(1 + 2);
    }

    @ParameterizedTest
    @CsvSource({"63, 2", "64, 2", "65, 65"})
    void shouldSearchForLongSegmentsWithWildcards(int length, int passes) {
        LikePattern pattern = LikePattern.of("%a" + "_".repeat(length - 2) + "b%", -1);

        assertThat(pattern.matches("a".repeat(length - 1) + "bc")).isTrue();
        assertThat(pattern.matches("c" + "a".repeat(length - 2) + "bc")).isFalse();
        assertThat(pattern.passes()).isEqualTo(passes);
    }
}
