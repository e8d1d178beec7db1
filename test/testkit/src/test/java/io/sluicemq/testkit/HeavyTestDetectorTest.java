package io.sluicemq.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HeavyTestDetectorTest {

    private final HeavyTestDetector detector = new HeavyTestDetector();

    @Test
    void shouldFindAProcessThatAFixtureStarts() {
        // A class literal would make ClusterFixture heavy, through this class, even without its annotation.
        assertThat(detector.isHeavy("io.sluicemq.testkit.ProcessSlotsIT")).isTrue();
    }

    @Test
    void shouldFindAFixtureThatRunsElections() {
        assertThat(detector.isHeavy(ClusterFixture.class.getName())).isTrue();
    }

    @Test
    void shouldIgnoreOtherFixtures() {
        assertThat(detector.isHeavy(ManualLoopGroup.class.getName())).isFalse();
    }

    @RunsElections
    private static final class ClusterFixture {}
}
