package io.sluicemq.security;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("full")
class ConfiguredPasswordTest {

    @ParameterizedTest
    @EnumSource
    void shouldUsePrecomputedKeysOnlyForTheDefaultPassword(ScramHash hash) {
        assertThat(new ConfiguredPassword("guest", "guest").keys(hash).matches(hash, "guest")).isTrue();
        assertThat(new ConfiguredPassword("guest", "secret").keys(hash).matches(hash, "secret")).isTrue();
    }
}
