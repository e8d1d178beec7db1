package io.sluicemq.management.metrics;

import io.sluicemq.api.operate.Measures;
import io.sluicemq.api.operate.Measures.OfAddress;
import io.sluicemq.api.operate.QueueView;
import io.sluicemq.api.operate.ServerMeasures;

/**
 * The immutable data for one metrics scrape.
 *
 * @param queueSums the counters of the aggregated queues; see {@link Gatherer} for their order
 * @param addressSums the counters of the aggregated addresses
 * @param nanos the collection time
 */
record Gathered(
        String version,
        long startedMillis,
        Measures broker,
        ServerMeasures server,
        Shown<QueueView> queues,
        long[] queueSums,
        Shown<OfAddress> addresses,
        long[] addressSums,
        long nanos) {

    long counter(String name) {
        Long value = broker.counters().get(name);
        if (value == null) {
            throw new IllegalArgumentException("unknown broker counter: " + name);
        }
        return value;
    }
}
