package io.sluicemq.broker.settings;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.BLOCK_TIMEOUT;
import static io.sluicemq.broker.settings.AddressConfigKeys.DEAD_LETTER_ADDRESS;
import static io.sluicemq.broker.settings.AddressConfigKeys.EXPIRY_ADDRESS;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_DELIVERY_ATTEMPTS;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static io.sluicemq.broker.settings.AddressConfigKeys.NO_ADDRESS;
import static io.sluicemq.broker.settings.AddressConfigKeys.PAGE_LIMIT_BYTES;
import static io.sluicemq.broker.settings.AddressConfigKeys.RESUME_THRESHOLD;
import static io.sluicemq.broker.settings.AddressConfigKeys.UNCOOPERATIVE_PRODUCERS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.topology.DeadLetterSettings;
import io.sluicemq.api.topology.RedeliveryBackoff;
import io.sluicemq.base.WildcardPattern;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AddressSettingsTest {

    @Test
    void shouldBeUnlimitedByDefault() {
        assertThat(AddressSettings.NONE.limitsOf("orders")).isEqualTo(AddressLimits.UNLIMITED);
        assertThat(settings("orders.*").limitsOf("orders")).isEqualTo(AddressLimits.UNLIMITED);
    }

    @ParameterizedTest
    @CsvSource({
        "#, orders.eu.paris, true",
        "#, '', true",
        "*, orders, true",
        "*, '', true",
        "*, orders.eu, false",
        "orders, orders, true",
        "orders, Orders, false",
        "orders, orders.eu, false",
        "orders.*, orders, false",
        "orders.*, orders.eu, true",
        "orders.*, orders.eu.paris, false",
        "orders.#, orders, true",
        "orders.#, orders.eu.paris, true",
        "orders.#, ordersx, false",
        "#.paris, paris, true",
        "#.paris, orders.eu.paris, true",
        "#.paris, paris.orders, false",
        "#.eu.#, eu, true",
        "#.eu.#, a.b.eu.c, true",
        "#.eu.#, a.b.c, false",
        "a.#.*.z, a.z, false",
        "a.#.*.z, a.b.z, true",
        "a.#.*.z, a.b.c.z, true",
        "a.*.c, a..c, true"
    })
    void shouldMatchWordsBetweenDots(String match, String address, boolean expected) {
        assertThat(settings(match).limitsOf(address).maxBytes() == 1).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "a.b, a.*, a.b",
        "a.b, a.#, a.b",
        "a.b, #, a.b",
        "a, a.#, a",
        "a.*, a.#, a.b",
        "a.*, *.b, a.b",
        "a.#, *.b, a.b",
        "a.*, a.*.#, a.b",
        "a.*.#, a.#, a.b",
        "*.b, *.*, a.b",
        "*, #, a",
        "*.#, #, a",
        "a.#.c, a.#, a.b.c",
        "#.c, #, a.c",
        "#.b.c, #.c, a.b.c"
    })
    void shouldPreferTheMoreSpecificPatternWhateverTheOrder(String specific, String general, String address) {
        assertThat(settings(specific, general).limitsOf(address).maxBytes()).isEqualTo(1);
        assertThat(settings(general, specific).limitsOf(address).maxBytes()).isEqualTo(2);
    }

    @Test
    void shouldPreferTheFirstOfEquallySpecificPatterns() {
        assertThat(settings("#.a.#", "#.b.#").limitsOf("b.a").maxBytes()).isEqualTo(1);
        assertThat(settings("#.b.#", "#.a.#").limitsOf("b.a").maxBytes()).isEqualTo(1);
    }

    @Test
    void shouldMergeSettingsPerKey() {
        AddressSettings settings = new AddressSettings(List.of(
                AddressRule.of("#")
                        .with(MAX_SIZE_BYTES, 100L)
                        .with(MAX_SIZE_MESSAGES, 10L)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK)
                        .with(RESUME_THRESHOLD, 50)
                        .with(PAGE_LIMIT_BYTES, 1000L)
                        .with(BLOCK_TIMEOUT, Duration.ofNanos(7L))
                        .with(UNCOOPERATIVE_PRODUCERS, UncooperativeProducerAction.CLOSE_CHANNEL),
                AddressRule.of("a.#").with(MAX_SIZE_MESSAGES, 20L),
                AddressRule.of("a.b")
                        .with(MAX_SIZE_BYTES, AddressLimits.NONE)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.RING)
                        .with(UNCOOPERATIVE_PRODUCERS, UncooperativeProducerAction.PAUSE)));

        assertThat(settings.limitsOf("x")).isEqualTo(
                new AddressLimits(100, 10, AddressFullPolicy.BLOCK, 50, 1000, 7,
                        UncooperativeProducerAction.CLOSE_CHANNEL));
        assertThat(settings.limitsOf("a.x")).isEqualTo(
                new AddressLimits(100, 20, AddressFullPolicy.BLOCK, 50, 1000, 7,
                        UncooperativeProducerAction.CLOSE_CHANNEL));
        assertThat(settings.limitsOf("a.b")).isEqualTo(
                new AddressLimits(AddressLimits.NONE, 20, AddressFullPolicy.RING, 50, 1000, 7,
                        UncooperativeProducerAction.PAUSE));
    }

    @Test
    void shouldMergeDeadLetterSettingsPerKey() {
        AddressSettings settings = new AddressSettings(List.of(
                failed("#", 10, "DLQ", null),
                failed("a.#", null, "a.failed", "a.expired"),
                failed("a.b", DeadLetterSettings.UNLIMITED, NO_ADDRESS, null)));

        assertThat(settings.ruleOf("x").deadLetterSettings()).isEqualTo(deadLetters(10, "DLQ", null));
        assertThat(settings.ruleOf("a.x").deadLetterSettings())
                .isEqualTo(deadLetters(10, "a.failed", "a.expired"));
        assertThat(settings.ruleOf("a.b").deadLetterSettings()).isEqualTo(deadLetters(0, null, "a.expired"));
        assertThat(AddressSettings.NONE.ruleOf("x").deadLetterSettings())
                .isEqualTo(deadLetters(DeadLetterSettings.UNLIMITED, null, null));
        assertThat(settings.limitsOf("a.b")).isEqualTo(AddressLimits.UNLIMITED);
    }

    private static AddressRule failed(String match, Integer attempts, String letters, String expired) {
        return AddressRule.of(match)
                .with(MAX_DELIVERY_ATTEMPTS, attempts)
                .with(DEAD_LETTER_ADDRESS, letters)
                .with(EXPIRY_ADDRESS, expired);
    }

    @ParameterizedTest
    @CsvSource({
        "'', has an empty word",
        "a..b, has an empty word",
        ".a, has an empty word",
        "a., has an empty word",
        "a*, has a wildcard inside the word 'a*'",
        "a.#b, has a wildcard inside the word '#b'",
        "**, has a wildcard inside the word '**'",
        "a.#.#, has '#' twice in a row"
    })
    void shouldRejectInvalidPatterns(String text, String why) {
        assertThatThrownBy(() -> settings(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith("'" + text + "' " + why);
    }

    @Test
    void shouldRefuseTwoRulesForOnePattern() {
        assertThatThrownBy(() -> settings("a.*", "b", "a.*"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("duplicate address settings for 'a.*'");
    }

    @ParameterizedTest
    @CsvSource({
        "a, a, true",
        "a, b, false",
        "a, *, true",
        "a.b, *, false",
        "a.*, *.b, true",
        "a.#, #.b, true",
        "a.#.c, *.b, false",
        "a.#.c, *.*, true",
        "#.a, b.#, true",
        "#.a.*, #.b, true",
        "a.#, b.#, false"
    })
    void shouldDetectOverlappingPatterns(String one, String two, boolean expected) {
        assertThat(WildcardPattern.of(one).overlaps(WildcardPattern.of(two))).isEqualTo(expected);
        assertThat(WildcardPattern.of(two).overlaps(WildcardPattern.of(one))).isEqualTo(expected);
    }

    /** The first has a limit of 1 byte, the second of 2, and so on. */
    private static AddressSettings settings(String... matches) {
        List<AddressRule> rules = new ArrayList<>();
        for (String match : matches) {
            rules.add(AddressRule.of(match).with(MAX_SIZE_BYTES, rules.size() + 1L));
        }
        return new AddressSettings(rules);
    }

    private static DeadLetterSettings deadLetters(int attempts, String deadLetterAddress, String expiryAddress) {
        return new DeadLetterSettings(attempts, deadLetterAddress, expiryAddress, RedeliveryBackoff.UNSET);
    }
}
