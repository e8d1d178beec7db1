package io.sluicemq.simulation.feature;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.simulation.SimulationSeeds;
import java.util.EnumMap;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class FeatureSimulationTest {

    private static final long STEPS = 2000;

    @Test
    @Tag("extended")
    void shouldKeepTheGuaranteesOfEachFeatureUnderAnySchedule() {
        Map<FeatureEvent, Long> events = run(1, 25);

        assertThat(FeatureEvent.values())
                .allSatisfy(event -> assertThat(events.get(event)).as("%s in %s", event, events).isGreaterThan(10));
    }

    @Test
    @Tag("extended")
    void shouldPassFurtherSeeds() {
        run(10_001, 50);
    }

    @Test
    void shouldRepeatARunFromItsSeed() {
        assertThat(run(7, 1)).isEqualTo(run(7, 1));
    }

    private static Map<FeatureEvent, Long> run(long first, int seeds) {
        Map<FeatureEvent, Long> events = new EnumMap<>(FeatureEvent.class);
        SimulationSeeds.from(first, seeds).forEach(seed -> new FeatureSimulation(seed, events).run(STEPS));
        return events;
    }
}
