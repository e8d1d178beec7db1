package io.sluicemq.server.embedded;

import io.sluicemq.transport.ListenerCounters;

/**
 * A snapshot of a listener's counters. All but {@code open} count since startup.
 *
 * @param open currently open connections
 * @param accepted accepted connections
 * @param refused connections refused because of a limit or during shutdown
 * @param bytesIn bytes read from sockets
 * @param bytesOut bytes written to sockets
 */
public record ListenerStatistics(long open, long accepted, long refused, long bytesIn, long bytesOut) {

    static ListenerStatistics of(ListenerCounters counters) {
        return new ListenerStatistics(
                counters.open(), counters.accepted(), counters.refused(), counters.bytesIn(), counters.bytesOut());
    }
}
