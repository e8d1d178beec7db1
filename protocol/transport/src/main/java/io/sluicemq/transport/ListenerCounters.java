package io.sluicemq.transport;

/**
 * A snapshot of a {@link TcpListener}'s counters.
 *
 * @param open currently open connections
 * @param unauthenticated open connections that have not authenticated yet
 * @param accepted connections accepted since startup
 * @param refused connections refused because of a limit or during shutdown
 * @param unknownProtocol connections that sent an unsupported protocol header
 * @param bytesIn bytes read from sockets
 * @param bytesOut bytes written to sockets
 */
public record ListenerCounters(
        int open, int unauthenticated, long accepted, long refused, long unknownProtocol, long bytesIn,
        long bytesOut) {

    ListenerCounters plus(ListenerCounters other) {
        return new ListenerCounters(
                open + other.open,
                unauthenticated + other.unauthenticated,
                accepted + other.accepted,
                refused + other.refused,
                unknownProtocol + other.unknownProtocol,
                bytesIn + other.bytesIn,
                bytesOut + other.bytesOut);
    }
}
