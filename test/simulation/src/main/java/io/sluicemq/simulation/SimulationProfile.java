package io.sluicemq.simulation;

import io.sluicemq.store.JournalOptions;
import java.util.random.RandomGenerator;

/**
 * The sizes and action weights of one run. Varying them by seed (swarm testing) covers more states.
 *
 * @param journal small sizes, so that segment, buffer and read boundaries are frequent
 * @param publish a relative weight, as are {@code settle}, {@code consume}, {@code transact} and {@code topology}
 * @param disturb crashes, disk faults and restarts per 10,000 steps
 * @param audit simulated recoveries per 10,000 steps
 * @param loopTurns loop iterations per 100 steps
 * @param workerTurns journal worker steps per 100 steps
 * @param maxBodyBytes the maximum body size of ordinary messages
 */
public record SimulationProfile(
        int loops,
        int clients,
        JournalOptions journal,
        long memoryBytes,
        int publish,
        int settle,
        int consume,
        int transact,
        int topology,
        int disturb,
        int audit,
        int loopTurns,
        int workerTurns,
        int maxBodyBytes) {

    public static SimulationProfile of(RandomGenerator random) {
        JournalOptions journal = JournalOptions.defaults()
                .withSegmentBytes(oneOf(random, 16, 16, 32, 64) << 10)
                .withBuffers(oneOf(random, 2, 3, 8), oneOf(random, 512, 2048, 8192))
                .withReads(1 + random.nextInt(2), oneOf(random, 1, 2, 8), oneOf(random, 512, 4096, 65536),
                        oneOf(random, 256, 4096))
                .withCompaction(random.nextInt(4) == 0 ? 0 : 0.25 + random.nextDouble() * 0.7,
                        oneOf(random, 64, 1024, 16384) << 10);
        return new SimulationProfile(
                1 + random.nextInt(3),
                2 + random.nextInt(4),
                journal,
                oneOf(random, 64, 256, 1024, 16384) * 1024L,
                oneOf(random, 5, 20, 40),
                oneOf(random, 0, 10, 30),
                oneOf(random, 1, 5, 10),
                oneOf(random, 0, 2, 10),
                oneOf(random, 0, 1, 4),
                oneOf(random, 0, 10, 40, 100),
                oneOf(random, 20, 60),
                oneOf(random, 20, 40, 60),
                oneOf(random, 4, 20, 40),
                oneOf(random, 16, 400, 3000));
    }

    public SimulationProfile withMemoryBytes(long bytes) {
        return new SimulationProfile(loops, clients, journal, bytes, publish, settle, consume, transact, topology,
                disturb, audit, loopTurns, workerTurns, maxBodyBytes);
    }

    public static int oneOf(RandomGenerator random, int... values) {
        return values[random.nextInt(values.length)];
    }
}
