package io.sluicemq.benchmark;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.locks.LockSupport;

/** A TCP proxy on a loopback port that adds a round trip time, as a long link does, without limiting the bandwidth. */
final class DelayingProxy implements Closeable {
    private static final int READ_BYTES = 256 << 10;
    private static final int MAX_READS_IN_FLIGHT = 256;

    /** Empty at the end of the stream. */
    private record Packet(long dueNanos, byte[] bytes) {}

    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final int targetPort;
    private final long delayNanos;

    DelayingProxy(int targetPort, Duration roundTrip) throws IOException {
        this.targetPort = targetPort;
        this.delayNanos = roundTrip.toNanos() / 2;
        start(this::accept);
    }

    int port() {
        return listener.getLocalPort();
    }

    private static void start(Runnable task) {
        Thread.ofPlatform().daemon().name("delaying-proxy").start(task);
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket client = listener.accept();
                start(() -> connect(client));
            } catch (IOException closed) {
                // The loop ends.
            }
        }
    }

    private void connect(Socket client) {
        try (client; var target = new Socket(InetAddress.getLoopbackAddress(), targetPort)) {
            client.setTcpNoDelay(true);
            target.setTcpNoDelay(true);
            start(() -> forward(target, client));
            forward(client, target);
        } catch (IOException unreachable) {
            // The client sees its connection close.
        }
    }

    private void forward(Socket from, Socket to) {
        BlockingQueue<Packet> link = new ArrayBlockingQueue<>(MAX_READS_IN_FLIGHT);
        start(() -> read(from, link));
        try (from; to) {
            for (Packet packet = link.take(); packet.bytes.length > 0; packet = link.take()) {
                for (long left; (left = packet.dueNanos - System.nanoTime()) > 0;) {
                    LockSupport.parkNanos(left);
                }
                to.getOutputStream().write(packet.bytes);
            }
        } catch (IOException | InterruptedException closed) {
            link.clear();
        }
    }

    private void read(Socket from, BlockingQueue<Packet> link) {
        byte[] buffer = new byte[READ_BYTES];
        try {
            int length;
            do {
                length = readOrEnd(from, buffer);
                link.put(new Packet(System.nanoTime() + delayNanos, Arrays.copyOf(buffer, length)));
            } while (length > 0);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static int readOrEnd(Socket from, byte[] buffer) {
        try {
            return Math.max(0, from.getInputStream().read(buffer));
        } catch (IOException closed) {
            return 0;
        }
    }

    /** Stops accepting. Connections end when either side closes. */
    @Override
    public void close() throws IOException {
        listener.close();
    }
}
