package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.MetricsSnapshot.ProtocolMetrics;

/** One protocol's connection, channel and consumer counts on one loop. Owned by that loop. */
public final class ProtocolCounters {

    private long connections;
    private long channels;
    private long consumers;

    public ProtocolMetrics snapshot() {
        return new ProtocolMetrics(connections, channels, consumers);
    }

    public void addConnections(long delta) {
        connections += delta;
    }

    public void addChannels(long delta) {
        channels += delta;
    }

    public void addConsumers(long delta) {
        consumers += delta;
    }
}
