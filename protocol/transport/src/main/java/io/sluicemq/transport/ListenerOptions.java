package io.sluicemq.transport;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@link TcpListener}.
 *
 * @param host the host name or address to bind, such as {@code 127.0.0.1} or {@code 0.0.0.0}
 * @param port the port, or 0 for an ephemeral port
 * @param backlog the accept queue length, which the operating system may cap
 * @param maxConnections the limit on open connections; further ones are closed immediately
 * @param detectionTimeout the time a client has to send its protocol header
 * @param closeTimeout the time allowed for flushing output and for the peer to close its side
 * @param lowWaterBytes the unsent output below which a connection becomes writable again
 * @param highWaterBytes the unsent output above which a connection is unwritable
 * @param outputLimitBytes the unsent output above which reading stops until the connection is writable; bounds the
 *     memory used by a client that does not read its responses
 * @param tls the TLS context, or null for plain TCP
 */
public record ListenerOptions(
        String host,
        int port,
        int backlog,
        int maxConnections,
        Duration detectionTimeout,
        Duration closeTimeout,
        int lowWaterBytes,
        int highWaterBytes,
        int outputLimitBytes,
        @Nullable TlsServerContext tls,
        ClientPolicy clients) {

    public ListenerOptions {
        if (lowWaterBytes <= 0 || highWaterBytes < lowWaterBytes || outputLimitBytes < highWaterBytes) {
            throw new IllegalArgumentException(
                    "output limits must satisfy 0 < low water <= high water <= output limit, but are " + lowWaterBytes
                            + ", " + highWaterBytes + " and " + outputLimitBytes);
        }
    }

    /** The defaults for {@code host} and {@code port}. */
    public static ListenerOptions of(String host, int port) {
        return new ListenerOptions(
                host,
                port,
                4096,
                100_000,
                Duration.ofSeconds(10),
                Duration.ofSeconds(2),
                64 * 1024,
                256 * 1024,
                1024 * 1024,
                null,
                ClientPolicy.DEFAULT);
    }

    public ListenerOptions withMaxConnections(int newMaxConnections) {
        return new ListenerOptions(
                host,
                port,
                backlog,
                newMaxConnections,
                detectionTimeout,
                closeTimeout,
                lowWaterBytes,
                highWaterBytes,
                outputLimitBytes,
                tls,
                clients);
    }

    public ListenerOptions withTimeouts(Duration newDetectionTimeout, Duration newCloseTimeout) {
        return new ListenerOptions(
                host,
                port,
                backlog,
                maxConnections,
                newDetectionTimeout,
                newCloseTimeout,
                lowWaterBytes,
                highWaterBytes,
                outputLimitBytes,
                tls,
                clients);
    }

    public ListenerOptions withSecurity(@Nullable TlsServerContext newTls, ClientPolicy newClients) {
        return new ListenerOptions(
                host,
                port,
                backlog,
                maxConnections,
                detectionTimeout,
                closeTimeout,
                lowWaterBytes,
                highWaterBytes,
                outputLimitBytes,
                newTls,
                newClients);
    }
}
