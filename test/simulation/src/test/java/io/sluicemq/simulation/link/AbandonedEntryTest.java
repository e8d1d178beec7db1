package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.link.LinkPolicy;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.broker.engine.EngineInspector;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The topic queue that a broker keeps for the durable subscriber of another broker's federation. */
class AbandonedEntryTest {

    private final LinkSimulation simulation = new LinkSimulation(6);

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldStopCollectingSevenDaysAfterAnUnreportedRemoval(boolean restart) {
        assertThat(simulation.layout.mode()).isEqualTo(LinkPolicy.Mode.FEDERATION);
        simulation.start();
        SimulatedNode upstream = simulation.nodes.getFirst();
        passDays(3);

        upstream.sockets.forEach(SimulatedSocket::cut);
        simulation.nodes.getLast().applyLinks(List.of());
        if (restart) {
            upstream.crash();
        }
        simulation.runUntilQuiet();

        passDays(6);
        assertThat(topicQueues(upstream)).isOne();
        passDays(1);
        assertThat(topicQueues(upstream)).isZero();
    }

    private void passDays(int days) {
        simulation.passTime(Duration.ofDays(days).toNanos());
        simulation.runUntilQuiet();
    }

    private static long topicQueues(SimulatedNode node) {
        return new EngineInspector(node.engine).queues().stream()
                .filter(queue -> LinkQueueSpec.linkOf(queue.spec()) != null && queue.isJournaled())
                .count();
    }
}
