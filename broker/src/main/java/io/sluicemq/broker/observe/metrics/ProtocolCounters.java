package io.sluicemq.broker.observe.metrics;

/** One protocol's connection, channel and consumer counts on one loop. Owned by that loop. */
public final class ProtocolCounters {

    public long connections;
    public long channels;
    public long consumers;
}
