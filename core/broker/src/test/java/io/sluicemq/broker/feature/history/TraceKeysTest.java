package io.sluicemq.broker.feature.history;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TraceKeysTest {
    /** Each row has an ID as the HTTP API shows it, and as a selector sees it. */
    @ParameterizedTest
    @CsvSource({
        "order-17, ID:AMQP_NO_PREFIX:order-17",
        "ID:host-1:1:1, ID:host-1:1:1",
        "42, ID:AMQP_ULONG:42",
        "00000000-0000-0001-0000-000000000002, ID:AMQP_UUID:00000000-0000-0001-0000-000000000002",
        "AP8=, ID:AMQP_BINARY:00FF",
        "AQID, ID:AMQP_BINARY:010203"})
    void shouldFindAnIdAsABrowserShowsIt(String shown, String recorded) {
        byte[] key = TraceKeys.id(recorded).getBytes(UTF_8);

        assertThat(new TraceKeys(Set.of(shown)).contains(key, 0, key.length)).isTrue();
        assertThat(new TraceKeys(Set.of("A===", "other")).contains(key, 0, key.length)).isFalse();
    }
}
