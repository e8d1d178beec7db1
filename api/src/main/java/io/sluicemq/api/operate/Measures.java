package io.sluicemq.api.operate;

import io.sluicemq.base.Distribution;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A snapshot of the broker's metrics. The values are not read atomically.
 *
 * @param counters gauges and totals since startup, by name
 * @param shortNanos the total duration of resource alarms
 * @param slowConsumers slow-consumer detections, by action taken
 * @param answersGiven publishes confirmed or rejected
 * @param answerNanos sampled confirm latencies
 * @param holdsBegun the number of times a producer became blocked
 * @param holdNanos the durations of blocks that have ended
 * @param creditLines the number of producers that use credit
 * @param addresses the accounts that have a limit or a blocked producer
 */
public record Measures(
        Map<String, Long> counters,
        long memoryLimitBytes,
        Optional<ShortageView> shortage,
        long shortNanos,
        List<Overview.LoopView> loops,
        Map<String, OfProtocol> protocols,
        Map<String, Long> slowConsumers,
        long answersOutstanding,
        long answersGiven,
        long answersRefused,
        Distribution answerNanos,
        long holdsNow,
        long holdsBegun,
        Distribution holdNanos,
        long creditLines,
        List<QueueView> queues,
        List<OfAddress> addresses) {

    public record OfProtocol(long connections, long channels, long consumers) {

        public OfProtocol plus(OfProtocol other) {
            return new OfProtocol(
                    connections + other.connections, channels + other.channels, consumers + other.consumers);
        }
    }

    /**
     * The usage of one address; see {@link AddressView} for the components.
     *
     * @param waitingMillis the time the first producer has been blocked; 0 if there is none
     */
    public record OfAddress(
            String virtualHost,
            String address,
            String kind,
            LimitsView limits,
            long usedBytes,
            long usedMessages,
            long creditBytes,
            long creditMessages,
            long droppedMessages,
            long refusedMessages,
            int waiting,
            long waitingMillis) {}
}
