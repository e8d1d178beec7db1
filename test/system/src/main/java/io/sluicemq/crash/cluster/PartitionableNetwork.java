package io.sluicemq.crash.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** TCP proxies between nodes. A partition withholds traffic silently, as packet loss does. Thread-safe. */
final class PartitionableNetwork implements AutoCloseable {
    private final List<ServerSocket> listeners = new ArrayList<>();
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private Partition partition = (_, _, _) -> false;

    /** Selects the traffic to withhold. */
    interface Partition {
        /** @param initiator whichever of the sender and the receiver opened the connection */
        boolean blocks(String sender, String receiver, String initiator);
    }

    /** Returns the port through which one node reaches a port of another. */
    synchronized int route(String from, String to, int port) throws IOException {
        var listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        listeners.add(listener);
        Thread.startVirtualThread(() -> {
            try {
                while (true) {
                    Socket accepted = listener.accept();
                    Thread.startVirtualThread(() -> tunnel(accepted, from, to, port));
                }
            } catch (IOException e) {
                if (!listener.isClosed()) {
                    throw new UncheckedIOException(e);
                }
            }
        });
        return listener.getLocalPort();
    }

    private void tunnel(Socket accepted, String from, String to, int port) {
        sockets.add(accepted);
        try (accepted;
                var target = new Socket(InetAddress.getLoopbackAddress(), port)) {
            Thread.startVirtualThread(() -> copy(target, accepted, to, from, from));
            copy(accepted, target, from, to, from);
        } catch (IOException e) {
            // The target is down, which the initiator sees as a closed connection.
        } finally {
            sockets.remove(accepted);
        }
    }

    private void copy(Socket source, Socket sink, String sender, String receiver, String initiator) {
        byte[] buffer = new byte[32 << 10];
        try (sink) {
            sink.setTcpNoDelay(true);
            for (int length = 0; length >= 0; awaitPassage(sender, receiver, initiator)) {
                sink.getOutputStream().write(buffer, 0, length);
                length = source.getInputStream().read(buffer);
            }
        } catch (IOException e) {
            // Equivalent to the end of the stream.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized void awaitPassage(String sender, String receiver, String initiator)
            throws InterruptedException {
        while (partition.blocks(sender, receiver, initiator)) {
            wait();
        }
    }

    /** Replaces the partition. Traffic that it no longer blocks arrives late. */
    synchronized void partition(Partition next) {
        partition = next;
        notifyAll();
    }

    void isolate(String node) {
        partition((sender, receiver, _) -> sender.equals(node) || receiver.equals(node));
    }

    void heal() {
        partition((_, _, _) -> false);
    }

    void closeConnections() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    @Override
    public synchronized void close() throws IOException {
        for (ServerSocket listener : listeners) {
            listener.close();
        }
        closeConnections();
        heal();
    }
}
