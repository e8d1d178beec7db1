package io.sluicemq.api.value;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ValueTextTest {

    @Test
    void shouldWriteValidJson() {
        var values = Arrays.asList(null, Double.NaN, "$1\"\\\0", List.of(), Map.of(1, new Binary(new byte[] {1})));

        assertThat(ValueText.of(values)).isEqualTo("[null,\"NaN\",\"$1\\\"\\\\\\u0000\",[],{\"1\":\"AQ==\"}]");
    }

    @Test
    void shouldNotGrowExponentiallyWithNestedKeys() {
        Object value = "\"";
        for (int depth = 0; depth < 20; depth++) {
            value = Map.of(value, 0);
        }

        assertThat(ValueText.of(value)).hasSizeLessThan(200);
    }
}
