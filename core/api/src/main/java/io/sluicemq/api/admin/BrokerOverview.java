package io.sluicemq.api.admin;

import io.sluicemq.api.MessageRates;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Broker-wide statistics.
 *
 * @param counters all counters, or those that can be attributed to the virtual hosts of a tenant
 * @param rates the sum over the virtual hosts
 * @param memoryBytes the memory used by messages
 */
public record BrokerOverview(
        Map<Counter, Long> counters, MessageRates rates, long memoryBytes, long memoryLimitBytes,
        Optional<ResourceAlarmView> resourceAlarm, List<LoopView> loops) {

    /** One event loop's load. {@code lagNanos} is the time the loop took to respond to this query. */
    public record LoopView(int index, long queues, long connections, long lagNanos) {}
}
