package io.sluicemq.broker.observe.metrics;

/** One protocol's connection, channel and consumer counts on one loop. Owned by that loop. */
public final class ProtocolCounters {

    private long connections;
    private long channels;
    private long consumers;

    public long connections() {
        return connections;
    }

    public void addConnections(long delta) {
        connections += delta;
    }

    public long channels() {
        return channels;
    }

    public void addChannels(long delta) {
        channels += delta;
    }

    public long consumers() {
        return consumers;
    }

    public void addConsumers(long delta) {
        consumers += delta;
    }
}
