package io.sluicemq.crash.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ResourceSampleTest {

    @Test
    void shouldReportALeakButNotASawtoothOrADifferenceBetweenRoles() {
        List<ResourceSample> samples = new ArrayList<>();
        for (int round = 1; round <= 20; round++) {
            samples.add(new ResourceSample(round, "leader", 80, 40, 200, round % 4 * 300));
            samples.add(new ResourceSample(round, "follower", 20, 4, 50 + 5 * round, 10));
        }

        assertThat(ResourceSample.growth(samples)).singleElement().asString()
                .startsWith("follower: File descriptors grew from 100");
        assertThat(ResourceSample.table(samples))
                .endsWith("| follower | 20 and 20 | 4 and 4 | 100 and 150 | 10 and 10 |");
    }
}
