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
            samples.add(new ResourceSample(round, "leader", 80, 40, 200, round % 4 * 30));
            samples.add(new ResourceSample(round, "follower", 20, 4, 50 + 3 * round, 10));
        }

        assertThat(ResourceSample.growth(samples)).singleElement().asString()
                .startsWith("follower: file descriptors grew from 80");
    }
}
