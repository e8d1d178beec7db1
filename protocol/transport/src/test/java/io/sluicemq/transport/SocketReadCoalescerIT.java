package io.sluicemq.transport;

import static io.sluicemq.transport.SocketReadCoalescerTest.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.transport.SocketReadCoalescerTest.PipeliningPeer;
import io.sluicemq.transport.SocketReadCoalescerTest.Run;
import io.sluicemq.transport.SocketReadCoalescerTest.SynchronousPeer;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

/** Runs the simulation of {@link SocketReadCoalescerTest} with random mixes of pipelining and synchronous clients. */
@Tag("full")
class SocketReadCoalescerIT {

    @Property(tries = 60)
    void shouldBoundDelaysAndThroughputLoss(
            @ForAll @IntRange(min = 1, max = 60) int rate,
            @ForAll @IntRange(min = 1, max = 12) int window,
            @ForAll @IntRange(min = 20_000, max = 2_000_000) int roundTrip,
            @ForAll @IntRange(min = 50_000, max = 3_000_000) int limit) {
        Run without = new Run(0, new PipeliningPeer(rate), new SynchronousPeer(window, roundTrip)).until(5 * SECOND);
        Run with = new Run(limit, new PipeliningPeer(rate), new SynchronousPeer(window, roundTrip)).until(5 * SECOND);
        assertThat(with.maxDelay).isLessThanOrEqualTo(limit);
        assertThat(with.commands).isGreaterThan(without.commands * 85 / 100);
    }
}
