package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.RemovalReason;
import java.util.EnumMap;
import java.util.Map;

/** One loop's share of each {@link Counter}, owned by that loop. A share may be negative; the sum is not. */
@SuppressWarnings("EnumOrdinal") // an EnumMap would box on every publish
public final class LoopCounters implements QueueCounters {

    private static final Counter[] COUNTERS = Counter.values();

    private final long[] values = new long[COUNTERS.length];
    private final RemovalCounts removals = new RemovalCounts();

    public void increment(Counter counter) {
        values[counter.ordinal()]++;
    }

    public void decrement(Counter counter) {
        values[counter.ordinal()]--;
    }

    @Override
    public void add(Counter counter, long delta) {
        values[counter.ordinal()] += delta;
    }

    public void set(Counter counter, long value) {
        values[counter.ordinal()] = value;
    }

    public long get(Counter counter) {
        return values[counter.ordinal()];
    }

    @Override
    public void addRemoved(RemovalReason reason, long messages) {
        removals.add(reason, messages);
        if (reason == RemovalReason.RING) {
            add(Counter.DROPPED_BY_POLICY, messages);
        }
    }

    public long removed(RemovalReason reason) {
        return removals.get(reason);
    }

    @Override
    public void addDropped(RemovalReason reason) {
        switch (reason) {
            case LENGTH_LIMIT -> increment(Counter.DROPPED_BY_LIMIT);
            case EXPIRED -> increment(Counter.DROPPED_BY_EXPIRY);
            case REJECTED -> increment(Counter.DROPPED_BY_REJECTION);
            case DELIVERY_LIMIT -> increment(Counter.DROPPED_BY_DELIVERY_LIMIT);
            case UNDELIVERABLE -> increment(Counter.DROPPED_UNDELIVERABLE);
            default -> {}
        }
    }

    /** Returns a copy that any thread may read. */
    BrokerCounters snapshot() {
        Map<Counter, Long> copy = new EnumMap<>(Counter.class);
        for (Counter counter : COUNTERS) {
            copy.put(counter, get(counter));
        }
        return new BrokerCounters(copy, removals.toMap());
    }
}
