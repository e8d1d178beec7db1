package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.Attached;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.BrokerFixture;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Two connections attach to one subscription under random schedules. Each gets one response, and they agree. */
@Tag("full")
class SubscriptionScheduleTest {

    static List<Integer> seeds() {
        return IntStream.range(0, 60).boxed().toList();
    }

    private static void source(
            TerminusTestClient peer, String link, Source wanted, List<ResolvedSource> done, List<Amqp10Error> refused) {
        peer.loop.run(() -> peer.termini.source(link, wanted, new TerminusCallback<>() {
            @Override
            public void onSuccess(ResolvedSource result) {
                done.add(result);
            }

            @Override
            public void onFailure(Amqp10Error error) {
                refused.add(error);
            }
        }));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void shouldCompleteEachAttachOnceDuringReplacement(int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        BrokerFixture lab = new BrokerFixture();
        List<TerminusTestClient> peers = List.of(lab.connect(0, "one"), lab.connect(1, "two"));
        List<String> capabilities = seed % 2 == 0 ? List.of("shared", "global") : List.of("shared", "global", "x");
        List<ResolvedSource> done = new ArrayList<>();
        List<Amqp10Error> refused = new ArrayList<>();
        int attaches = 0;
        for (int round = 0; round < 4; round++) {
            for (TerminusTestClient peer : peers) {
                for (int i = 0; i < 2; i++) {
                    String topic = "t" + random.nextInt(2);
                    String[] more = capabilities.toArray(String[]::new);
                    Source wanted = seed % 2 == 0
                            ? TerminusTestClient.durable(topic, more)
                            : TerminusTestClient.nonDurable(topic, more);
                    source(peer, "S|global" + i, wanted, done, refused);
                    attaches++;
                }
            }
            if (random.nextBoolean()) {
                lab.settle(random);
            }
        }
        lab.settle(random);
        lab.settle();
        assertThat(done.size() + refused.size()).isEqualTo(attaches);
        assertThat(done).isNotEmpty();
        List<Symbol> conditions = refused.stream().map(Amqp10Error::condition).toList();
        assertThat(conditions).allMatch(List.of(AmqpError.PRECONDITION_FAILED, AmqpError.NOT_FOUND)::contains);
        assertThat(done.stream().map(ResolvedSource::queue).distinct()).hasSize(1);
        Attached<ResolvedSource> last = peers.getFirst().source(
                "S|global", seed % 2 == 0
                        ? TerminusTestClient.durable("t0", "shared", "global")
                        : TerminusTestClient.nonDurable("t0", "shared", "global"));
        TerminusTestClient.Receiver receiver = peers.getFirst().consume(last.ok());
        peers.getLast().publish(peers.getLast().destination("t0", "topic"), null);
        peers.getLast().publish(peers.getLast().destination("t1", "topic"), null);
        assertThat(receiver.received).isEqualTo(1);
    }
}
