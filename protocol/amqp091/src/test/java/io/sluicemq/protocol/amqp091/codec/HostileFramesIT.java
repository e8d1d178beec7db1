package io.sluicemq.protocol.amqp091.codec;

import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;

/** A few seconds of {@link HostileFramesFuzz} in every build. */
@Tag("full")
class HostileFramesIT {

    @Property(tries = 10_000, edgeCases = EdgeCasesMode.NONE)
    void shouldThrowOnlyProtocolFaults(@ForAll long seed) {
        HostileFramesFuzz.run(seed);
    }
}
