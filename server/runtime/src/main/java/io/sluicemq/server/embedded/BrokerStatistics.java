package io.sluicemq.server.embedded;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/** An immutable snapshot of a broker's counters. The common ones have methods, and {@link #asMap} has all of them. */
public final class BrokerStatistics {

    private final BrokerCounters counters;

    BrokerStatistics(BrokerCounters counters) {
        this.counters = counters;
    }

    /** Open connections. */
    public long connections() {
        return counters.connections();
    }

    /** Open channels and sessions. */
    public long channels() {
        return counters.channels();
    }

    /** Queues in all virtual hosts. */
    public long queues() {
        return counters.queues();
    }

    /** Consumers of all queues. */
    public long consumers() {
        return counters.consumers();
    }

    /** Messages ready for dispatch, counted once per queue. */
    public long readyMessages() {
        return counters.readyMessages();
    }

    /** Unacknowledged messages, counted once per queue. */
    public long unsettledMessages() {
        return counters.unsettledMessages();
    }

    /** Messages accepted from producers since startup, including unroutable ones. */
    public long published() {
        return counters.published();
    }

    /** Every counter by its name in {@code /api/overview}, such as {@code deadLettered}. */
    public Map<String, Long> asMap() {
        Map<String, Long> values = new LinkedHashMap<>();
        for (Counter counter : Counter.values()) {
            values.put(counter.key(), counters.get(counter));
        }
        return Collections.unmodifiableMap(values);
    }

    @Override
    public String toString() {
        return "BrokerStatistics" + asMap();
    }
}
