package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.ImmutableCopy;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * An immutable snapshot of the counters. {@link #get} reads any of them; the most common ones also have a method.
 *
 * @param removals the messages removed from queues, without the reasons that have not occurred
 */
public record BrokerCounters(Map<Counter, Long> values, Map<RemovalReason, Long> removals) {

    public static final BrokerCounters ZERO = new BrokerCounters(Map.of(), Map.of());

    public BrokerCounters {
        values = ImmutableCopy.ofMap(values);
        removals = ImmutableCopy.ofMap(removals);
    }

    public long get(Counter counter) {
        return values.getOrDefault(counter, 0L);
    }

    public long connections() {
        return get(Counter.CONNECTIONS);
    }

    public long channels() {
        return get(Counter.CHANNELS);
    }

    public long queues() {
        return get(Counter.QUEUES);
    }

    public long consumers() {
        return get(Counter.CONSUMERS);
    }

    public long readyMessages() {
        return get(Counter.READY_MESSAGES);
    }

    public long unsettledMessages() {
        return get(Counter.UNSETTLED_MESSAGES);
    }

    public long delayedMessages() {
        return get(Counter.DELAYED_MESSAGES);
    }

    public long parkedMessages() {
        return get(Counter.PARKED_MESSAGES);
    }

    public long messageBytes() {
        return get(Counter.MESSAGE_BYTES);
    }

    public long published() {
        return get(Counter.PUBLISHED);
    }

    public BrokerCounters plus(BrokerCounters other) {
        return new BrokerCounters(sum(values, other.values), sum(removals, other.removals));
    }

    private static <K> Map<K, Long> sum(Map<K, Long> first, Map<K, Long> second) {
        Map<K, Long> sum = new HashMap<>(first);
        second.forEach((key, value) -> sum.merge(key, value, Long::sum));
        return sum;
    }

    @Override
    public String toString() {
        return Stream.of(Counter.values())
                .map(counter -> counter.key() + "=" + get(counter))
                .collect(Collectors.joining(", ", "BrokerCounters[", "]"));
    }
}
