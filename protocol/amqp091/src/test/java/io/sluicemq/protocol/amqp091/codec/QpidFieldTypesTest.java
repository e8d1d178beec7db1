package io.sluicemq.protocol.amqp091.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp091.Amqp091MessageFormat;
import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QpidFieldTypesTest {

    /** Returns properties with the header "n", followed by a delivery mode. */
    private static byte[] properties(String valueHex) {
        return HexFormat.of().parseHex("3000%08x016e%s02".formatted(2 + valueHex.length() / 2, valueHex));
    }

    @ParameterizedTest
    @CsvSource({
        "630000000178, 530000000178",
        "4300000002c3a9, 5300000002c3a9",
        "6be9, 5300000002c3a9",
        "41000000026b78, 4100000006530000000178",
        "460000000401616b78, 46000000080161530000000178"
    })
    void shouldStoreOnlyStandardTypes(String qpid, String standard) {
        assertThat(BasicProperties.of(properties(qpid)).bytes()).isEqualTo(properties(standard));
        assertThat(Amqp091MessageFormat.INSTANCE.isValidHeader(properties(qpid))).isFalse();
    }
}
