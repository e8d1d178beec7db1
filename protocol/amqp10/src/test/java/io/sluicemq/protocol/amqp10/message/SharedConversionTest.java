package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.Message;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SharedConversionTest {

    @Test
    void shouldEncodeALargeMapOnceForAllConsumers() throws Exception {
        Amqp10ValueWriter out = new Amqp10ValueWriter(64);
        int annotations = out.section(MessageSectionCode.MESSAGE_ANNOTATIONS).open(Amqp10TypeCode.MAP_32);
        out.symbol("x-opt-jms-msg-type").value((byte) 2);
        out.close(annotations, 2);
        out.section(MessageSectionCode.AMQP_VALUE).value(Map.of("a", "x".repeat(40_000), "b", "y".repeat(40_000)));
        Message original = MessageCodecPropertiesIT.read(Arrays.copyOf(out.bytes(), out.length()));
        Message map = ConversionPropertiesIT.to091(original);

        Amqp10MessageEncoder first = new Amqp10MessageEncoder().prepare(StubDelivery.first(map), 0);
        Amqp10MessageEncoder second = new Amqp10MessageEncoder().prepare(StubDelivery.first(map), 0);

        assertThat(second.largestArray()).isSameAs(first.largestArray()).isNotSameAs(map.body());
        assertThat(ConversionPropertiesIT.to10(map).body()).isEqualTo(original.body());
    }
}
