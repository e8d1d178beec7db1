package io.sluicemq.api.admin;

import io.sluicemq.base.HistogramData;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A snapshot of the broker's metrics. The values are not read atomically.
 *
 * @param counters gauges and totals since startup, by name
 * @param transactionBytes the message memory of uncommitted transactions
 * @param topologyBytes the estimated memory of queue, exchange and binding definitions
 * @param connectionBytes the estimated memory of connections, channels, links and consumers
 * @param resourceAlarmNanos the total duration of resource alarms
 * @param slowConsumers slow-consumer detections, by action taken
 * @param confirmsCompleted publishes confirmed or rejected
 * @param confirmNanos sampled confirm latencies
 * @param producerBlocks the number of times a producer became blocked
 * @param blockedNanos the durations of blocks that have ended
 * @param creditProducers the number of producers that use credit
 * @param addresses the accounts that have a limit or a blocked producer
 */
public record MetricsSnapshot(
        Map<String, Long> counters,
        long memoryLimitBytes,
        long transactionBytes,
        long topologyBytes,
        long topologyLimitBytes,
        long connectionBytes,
        long connectionLimitBytes,
        Optional<ResourceAlarmView> resourceAlarm,
        long resourceAlarmNanos,
        List<BrokerOverview.LoopView> loops,
        Map<String, ProtocolMetrics> protocols,
        Map<String, Long> slowConsumers,
        long confirmsOutstanding,
        long confirmsCompleted,
        long confirmsRejected,
        HistogramData confirmNanos,
        long producersBlocked,
        long producerBlocks,
        HistogramData blockedNanos,
        long creditProducers,
        List<QueueView> queues,
        List<AddressMetrics> addresses) {

    public record ProtocolMetrics(long connections, long channels, long consumers) {

        public ProtocolMetrics plus(ProtocolMetrics other) {
            return new ProtocolMetrics(
                    connections + other.connections, channels + other.channels, consumers + other.consumers);
        }
    }

    /**
     * The usage of one address; see {@link AddressView} for the components.
     *
     * @param blockedMillis the time the first producer has been blocked; 0 if there is none
     */
    public record AddressMetrics(
            String virtualHost,
            String address,
            String kind,
            LimitsView limits,
            long usedBytes,
            long usedMessages,
            long creditBytes,
            long creditMessages,
            long droppedMessages,
            long rejectedMessages,
            int blockedProducers,
            long blockedMillis) {}
}
