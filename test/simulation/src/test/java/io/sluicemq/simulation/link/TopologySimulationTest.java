package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.simulation.SimulationSeeds;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
class TopologySimulationTest {

    @Test
    void shouldKeepEveryShapeWithinItsShare() {
        Map<String, Long> events = new TreeMap<>();

        SimulationSeeds.from(0, 4).forEach(seed -> assertThat(TopologySimulation.run(seed, 600, events)).isNull());
        assertThat(TopologySimulation.run(7, 600, events)).as("a retry loop").isNull();

        assertThat(events).containsKeys("bystander's confirm", "copy", "disk above 70%", "waiting dead letters",
                "retried message");
    }

    @Test
    void shouldFreeDeadLettersThatArriveInTheRecreatedTargetOfADivert() {
        assertThat(TopologySimulation.run(1798715475, 600, new TreeMap<>())).isNull();
    }

    @Test
    void shouldResumeACycleThatHasStoppedAtTheShareOfItsApplication() {
        Map<String, Long> events = new TreeMap<>();

        LongStream.of(1098, 1234, 2362).forEach(seed -> assertThat(TopologySimulation.run(seed, 600, events)).isNull());

        assertThat(events).containsEntry("cycle at its ceiling", 3L);
    }
}
