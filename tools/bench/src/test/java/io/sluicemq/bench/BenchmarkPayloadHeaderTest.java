package io.sluicemq.bench;

import static org.assertj.core.api.Assertions.assertThat;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.LongRange;

class BenchmarkPayloadHeaderTest {

    @Property
    void shouldRoundTrip(
            @ForAll long nanos,
            @ForAll @IntRange(min = 0, max = 65_535) int producer,
            @ForAll @LongRange(min = 0, max = (1L << 48) - 1) long sequence) {
        byte[] body = new byte[BenchmarkPayloadHeader.BYTES];

        BenchmarkPayloadHeader.write(body, nanos, producer, sequence);

        assertThat(BenchmarkPayloadHeader.nanos(body)).isEqualTo(nanos);
        assertThat(BenchmarkPayloadHeader.producer(body)).isEqualTo(producer);
        assertThat(BenchmarkPayloadHeader.sequence(body)).isEqualTo(sequence);
    }
}
