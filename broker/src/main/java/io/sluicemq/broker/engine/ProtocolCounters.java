package io.sluicemq.broker.engine;

/** One protocol's connection, channel and consumer counts on one loop. Owned by that loop. */
final class ProtocolCounters {

    long connections;
    long channels;
    long consumers;
}
