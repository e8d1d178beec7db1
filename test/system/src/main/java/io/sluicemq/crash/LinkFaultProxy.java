package io.sluicemq.crash;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** A TCP proxy between two brokers that delays, loses and cuts their traffic. Thread-safe. */
final class LinkFaultProxy implements AutoCloseable {

    private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final Set<Tunnel> tunnels = ConcurrentHashMap.newKeySet();
    private final CrashReport report;
    private volatile int targetPort;

    LinkFaultProxy(CrashReport report) throws IOException {
        this.report = report;
        Thread.ofPlatform().daemon().start(this::accept);
    }

    int port() {
        return server.getLocalPort();
    }

    /** Sets the target of new connections; 0 rejects them. */
    void forwardTo(int port) {
        targetPort = port;
    }

    /** Withholds the further traffic of the current connections in the given directions. */
    void stall(boolean toTarget, boolean fromTarget) {
        for (Tunnel tunnel : tunnels) {
            tunnel.toTarget.stalled = toTarget;
            tunnel.fromTarget.stalled = fromTarget;
        }
    }

    /** Closes the current connections and discards their withheld traffic. */
    void cut() {
        tunnels.forEach(Tunnel::close);
    }

    /** Closes only the initiator's side. The returned action delivers withheld traffic late and closes the rest. */
    Runnable cutInitiator() {
        List<Tunnel> halfOpen = List.copyOf(tunnels);
        for (Tunnel tunnel : halfOpen) {
            tunnel.halfOpen = true;
            closeSocket(tunnel.initiator);
        }
        return () -> halfOpen.forEach(tunnel -> tunnel.released.complete(true));
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Tunnel tunnel = new Tunnel(server.accept());
                tunnels.add(tunnel);
                tunnel.connect();
            } catch (IOException e) {
                if (!server.isClosed()) {
                    report.fault("the proxy cannot accept connections: " + e);
                    return;
                }
            }
        }
    }

    private static void closeSocket(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        cut();
    }

    private static final class Direction {
        volatile boolean stalled;
    }

    private final class Tunnel {
        final Socket initiator;
        final Socket target = new Socket();
        final Direction toTarget = new Direction();
        final Direction fromTarget = new Direction();
        final CompletableFuture<Boolean> released = new CompletableFuture<>();
        volatile boolean halfOpen;

        Tunnel(Socket initiator) {
            this.initiator = initiator;
        }

        void connect() {
            try {
                target.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), targetPort));
                target.setTcpNoDelay(true);
                initiator.setTcpNoDelay(true);
                Thread.ofPlatform().daemon().start(() -> copy(initiator, target, toTarget));
                Thread.ofPlatform().daemon().start(() -> copy(target, initiator, fromTarget));
            } catch (IOException unreachable) {
                close();
            }
        }

        private void copy(Socket from, Socket to, Direction direction) {
            byte[] buffer = new byte[256 * 1024];
            try {
                InputStream in = from.getInputStream();
                for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
                    if (direction.stalled) {
                        report.count("link writes lost or delayed");
                        released.join();
                    }
                    to.getOutputStream().write(buffer, 0, length);
                }
            } catch (IOException cut) {
                // Equivalent to the end of the stream.
            }
            if (!halfOpen) {
                close();
            } else if (direction.equals(toTarget)) {
                released.join();
                close();
            }
        }

        void close() {
            closeSocket(initiator);
            closeSocket(target);
            released.complete(true);
            tunnels.remove(this);
        }
    }
}
