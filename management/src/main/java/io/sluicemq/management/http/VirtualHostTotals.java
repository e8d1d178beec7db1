package io.sluicemq.management.http;

import io.sluicemq.api.admin.BrokerOverview;
import io.sluicemq.api.admin.ConnectionView;
import io.sluicemq.api.admin.ConsumerView;
import io.sluicemq.api.admin.MessageRates;
import io.sluicemq.api.admin.QueueView;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The statistics of one or more virtual hosts, for users who must not see those of the whole broker. */
final class VirtualHostTotals {

    private static final List<String> COUNTERS = List.of(
            "connections", "channels", "queues", "consumers", "slowConsumers", "readyMessages", "unsettledMessages",
            "delayedMessages", "parkedMessages", "parkedBytes");

    private final Map<String, Long> counters = new TreeMap<>();
    private MessageRates rates = MessageRates.NONE;
    private long memoryBytes;

    VirtualHostTotals() {
        COUNTERS.forEach(name -> counters.put(name, 0L));
    }

    private void count(String name, long amount) {
        counters.merge(name, amount, Long::sum);
    }

    void add(QueueView queue) {
        count("queues", 1);
        count("consumers", queue.consumers());
        count("readyMessages", queue.readyMessages());
        count("unsettledMessages", queue.unsettledMessages());
        count("delayedMessages", queue.delayedMessages());
        rates = rates.plus(queue.rates());
        memoryBytes += queue.residentBytes();
    }

    void add(ConsumerView consumer) {
        count("slowConsumers", consumer.slowMillis() >= 0 ? 1 : 0);
    }

    void add(ConnectionView connection) {
        count("connections", 1);
        connection.details().channels().forEach(channel -> {
            count("channels", 1);
            count("parkedMessages", channel.parkedMessages());
            count("parkedBytes", channel.parkedBytes());
        });
    }

    void add(VirtualHostTotals other) {
        other.counters.forEach(this::count);
        rates = rates.plus(other.rates);
        memoryBytes += other.memoryBytes;
    }

    /** Keeps only the memory limit and the resource alarm of {@code whole}, which apply to every virtual host. */
    BrokerOverview restrict(BrokerOverview whole) {
        return new BrokerOverview(
                counters, rates, memoryBytes, whole.memoryLimitBytes(), whole.resourceAlarm(), List.of());
    }
}
