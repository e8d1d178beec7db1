package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.Frame;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** An attach must succeed even if it races with the deletion of the shared non-durable subscription. */
@Tag("full")
class SharedVolatileScheduleTest {

    static List<Integer> seeds() {
        return IntStream.range(0, 150).boxed().toList();
    }

    private static Attach attach() {
        return Amqp10TestPeer.receiver(0, "s", null).setSource(new Source()
                .setAddress("t")
                .setExpiryPolicy(TerminusExpiryPolicy.LINK_DETACH)
                .setCapabilities(Symbol.valueOf("topic"), Symbol.valueOf("shared"), Symbol.valueOf("global")));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void shouldAttachWhileLastLinkDetaches(int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        Amqp10BrokerFixture lab = new Amqp10BrokerFixture();
        List<Amqp10TestPeer> peers = List.of(
                Amqp10TestPeer.connected(lab, 0), Amqp10TestPeer.connected(lab, 1), Amqp10TestPeer.connected(lab, 0),
                Amqp10TestPeer.connected(lab, 1));
        boolean[] attached = new boolean[peers.size()];
        for (int step = 0; step < 60; step++) {
            int each = random.nextInt(peers.size());
            peers.get(each).wire.receive(
                    Amqp10TestFrames.frame(0, attached[each] ? new Detach().setHandle(0).setClosed(true) : attach()));
            attached[each] = !attached[each];
            for (int turns = random.nextInt(6); turns > 0; turns--) {
                lab.loops.get(random.nextInt(2)).runIteration();
            }
        }
        for (int each = 0; each < peers.size(); each++) {
            if (attached[each]) {
                peers.get(each).wire.receive(Amqp10TestFrames.frame(0, new Detach().setHandle(0).setClosed(true)));
            }
        }
        lab.loops.runAll(random);
        for (Amqp10TestPeer peer : peers) {
            for (Frame frame : peer.frames()) {
                if (frame.performative() instanceof Detach detach) {
                    assertThat(detach.getError()).isNull();
                }
            }
        }
        assertThat(lab.counters().queues()).isZero();
    }
}
