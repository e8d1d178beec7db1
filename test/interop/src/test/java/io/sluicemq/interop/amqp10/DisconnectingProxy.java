package io.sluicemq.interop.amqp10;

import io.sluicemq.campaign.BrokerUnderTest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A thread-safe TCP proxy whose connections can be dropped at any time. It uses one thread per direction. */
public final class DisconnectingProxy implements AutoCloseable {

    private final String host;
    private final int port;
    private final ServerSocket server;
    private final Set<Socket> open = ConcurrentHashMap.newKeySet();
    private volatile boolean discardingResponses;

    private DisconnectingProxy(String host, int port) throws IOException {
        this.host = host;
        this.port = port;
        this.server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    }

    static DisconnectingProxy to(BrokerUnderTest broker) throws IOException {
        return to(broker.host(), broker.port());
    }

    public static DisconnectingProxy to(String host, int port) throws IOException {
        DisconnectingProxy proxy = new DisconnectingProxy(host, port);
        Thread.ofVirtual().start(proxy::accept);
        return proxy;
    }

    /** While set, the broker's output is lost. */
    public void discardResponses(boolean discard) {
        discardingResponses = discard;
    }

    public int port() {
        return server.getLocalPort();
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Socket client = server.accept();
                Socket there = new Socket(host, port);
                client.setTcpNoDelay(true);
                there.setTcpNoDelay(true);
                open.add(client);
                open.add(there);
                Thread.ofVirtual().start(() -> copy(client, there, false));
                Thread.ofVirtual().start(() -> copy(there, client, true));
            } catch (IOException e) {
                // closed, which ends the loop
            }
        }
    }

    private void copy(Socket from, Socket to, boolean responses) {
        try (from; to) {
            byte[] buffer = new byte[16 * 1024];
            boolean discarding = false;
            for (int length; (length = from.getInputStream().read(buffer)) >= 0;) {
                discarding |= responses && discardingResponses;
                if (!discarding) {
                    to.getOutputStream().write(buffer, 0, length);
                }
            }
        } catch (IOException e) {
            // disconnected, or closed by the other direction
        } finally {
            open.remove(from);
            open.remove(to);
        }
    }

    /** Drops all connections abruptly. */
    public void disconnect() throws IOException {
        for (Socket each : open) {
            try {
                each.setSoLinger(true, 0);
                each.close();
            } catch (SocketException e) {
                // The other direction may have closed it since.
                if (!each.isClosed()) {
                    throw e;
                }
            }
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        disconnect();
    }
}
