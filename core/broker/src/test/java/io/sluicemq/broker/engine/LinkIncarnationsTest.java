package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.link.InboundSequence;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LinkIncarnationsTest {

    private JournaledTestBroker broker =
            JournaledTestBroker.open(new JournaledTestBroker.Setup(2, JournaledTestBroker.SMALL));

    /** Returns the refusals of a new connection, including later ones. */
    private List<String> connect(String node, long incarnation) {
        List<String> refusals = new ArrayList<>();
        TestClient client = broker.connect(1);
        client.does(() -> TestLinkConsumer.links(client).identifyPeer(node, incarnation, refusals::add));
        return refusals;
    }

    private String sequenceAfterRestart() {
        broker.checkpoint();
        broker = broker.crashAndReopen();
        return TestLinkConsumer.numbered(broker.connect(1), "b", 1).handle.sequenceId();
    }

    private void promote(long incarnation, boolean afterLoss) {
        var _ = broker.engine.beginIncarnation(incarnation, afterLoss);
        broker.settle();
    }

    @Test
    void shouldRefuseOnlyTheOlderIncarnationsOfANode() {
        List<String> former = connect("b", 0);
        List<String> other = connect("c", 0);
        assertThat(former).isEmpty();

        assertThat(connect("b", 5)).isEmpty();
        assertThat(former).hasSize(1);
        assertThat(other).isEmpty();

        broker = broker.stopAndReopen();
        assertThat(connect("b", 4)).hasSize(1);
        assertThat(connect("b", 5)).isEmpty();
    }

    @Test
    void shouldStartNewSequencesOnlyAfterALoss() {
        broker.connect(1).declaresDurable("q", Map.of());
        String first = sequenceAfterRestart();

        promote(5, false);
        assertThat(sequenceAfterRestart()).isEqualTo(first);
        promote(6, true);
        assertThat(sequenceAfterRestart()).isNotEqualTo(first).isEqualTo(sequenceAfterRestart());
        assertThat(TestLinkConsumer.links(broker.connect(1)).incarnation()).isEqualTo(6);
    }

    @Test
    void shouldNotLetAPeerOpenAnIncarnationAsASequence() {
        TestClient client = broker.connect(1);

        assertThat(client.<InboundSequence>asks(
                reply -> TestLinkConsumer.links(client).receive("incarnation current", null, () -> {}, reply)).error)
                .isInstanceOf(BrokerError.AccessRefused.class);
    }
}
