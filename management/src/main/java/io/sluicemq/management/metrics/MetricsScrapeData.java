package io.sluicemq.management.metrics;

import io.sluicemq.api.admin.ClusterStatus;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.MetricsSnapshot;
import io.sluicemq.api.admin.MetricsSnapshot.AddressMetrics;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.admin.ServerMetricsSnapshot;
import io.sluicemq.api.message.RemovalReason;
import java.util.Optional;

/**
 * The immutable data for one metrics scrape.
 *
 * @param broker null on a cluster node that does not lead, as are the queues, the addresses and their sums
 * @param queueSums the counters of the aggregated queues; see {@link MetricsScrapeCache} for their order
 * @param addressSums the counters of the aggregated addresses
 * @param nanos the collection time
 */
record MetricsScrapeData(
        String version,
        long startedMillis,
        MetricsSnapshot broker,
        ServerMetricsSnapshot server,
        TopNSelection<QueueView> queues,
        long[] queueSums,
        TopNSelection<AddressMetrics> addresses,
        long[] addressSums,
        long nanos,
        Optional<ClusterStatus> cluster) {

    long counter(Counter counter) {
        return broker.counters().getOrDefault(counter, 0L);
    }

    long removed(RemovalReason reason) {
        return broker.removals().getOrDefault(reason, 0L);
    }
}
