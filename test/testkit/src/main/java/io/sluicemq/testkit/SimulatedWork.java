package io.sluicemq.testkit;

import java.util.function.IntConsumer;

/** Turns the entries that a {@link ManualLoop} touches into the time that its scheduler measures. */
final class SimulatedWork implements IntConsumer {
    private static final long ENTRY_NANOS = 1000;

    private long nanos;

    @Override
    public void accept(int entries) {
        nanos += entries * ENTRY_NANOS;
    }

    long nanos() {
        return nanos;
    }
}
