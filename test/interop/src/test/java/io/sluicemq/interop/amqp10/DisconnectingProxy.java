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
final class DisconnectingProxy implements AutoCloseable {

    private final BrokerUnderTest broker;
    private final ServerSocket server;
    private final Set<Socket> open = ConcurrentHashMap.newKeySet();

    private DisconnectingProxy(BrokerUnderTest broker) throws IOException {
        this.broker = broker;
        this.server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    }

    static DisconnectingProxy to(BrokerUnderTest broker) throws IOException {
        DisconnectingProxy proxy = new DisconnectingProxy(broker);
        Thread.ofVirtual().start(proxy::accept);
        return proxy;
    }

    int port() {
        return server.getLocalPort();
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Socket client = server.accept();
                Socket there = new Socket(broker.host(), broker.port());
                open.add(client);
                open.add(there);
                Thread.ofVirtual().start(() -> copy(client, there));
                Thread.ofVirtual().start(() -> copy(there, client));
            } catch (IOException e) {
                // closed, which ends the loop
            }
        }
    }

    private void copy(Socket from, Socket to) {
        try (from; to) {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException e) {
            // disconnected, or closed by the other direction
        } finally {
            open.remove(from);
            open.remove(to);
        }
    }

    /** Drops all connections abruptly. */
    void disconnect() throws IOException {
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
