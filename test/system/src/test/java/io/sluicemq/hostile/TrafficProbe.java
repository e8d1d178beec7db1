package io.sluicemq.hostile;

import static org.awaitility.Awaitility.await;

import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.TestDeadline;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;

/** Detects when a flood has had its full effect: the broker has either processed all of it or applied backpressure. */
final class TrafficProbe {

    /** Each sample is a round trip through every event loop, so the loops have run between samples. */
    private static final int UNCHANGED_SAMPLES = 4;

    private TrafficProbe() {}

    /**
     * Waits until the listener counter {@code bytesIn} or {@code bytesOut} reaches a minimum and stops growing.
     * Returns the last counters.
     */
    static String awaitStall(BrokerProcess broker, String counter, long minBytes) {
        Pattern value = Pattern.compile(counter + "=(\\d+)");
        List<Long> samples = new ArrayList<>();
        return await().atMost(TestDeadline.DURATION).until(broker::counters, counters -> {
            long bytes = Long.parseLong(value.matcher(counters).results().findFirst().orElseThrow().group(1));
            samples.add(bytes);
            return bytes >= minBytes && Collections.frequency(samples, bytes) >= UNCHANGED_SAMPLES;
        });
    }
}
