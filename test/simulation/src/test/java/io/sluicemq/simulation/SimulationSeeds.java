package io.sluicemq.simulation;

import java.util.stream.LongStream;

/** Chooses the seeds of a simulation test. The build property {@code test.effort} multiplies their number. */
public final class SimulationSeeds {

    private SimulationSeeds() {}

    /** Returns consecutive seeds: {@code count} of them at the default effort. */
    public static LongStream from(long first, int count) {
        return LongStream.range(first, first + scaled(count));
    }

    static long scaled(int count) {
        return (long) count * Integer.getInteger("test.effort", 1);
    }
}
