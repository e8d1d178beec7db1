package io.sluicemq.campaign.noisy;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicLong;

/** Forwards one TCP connection and resets it after a number of bytes, as if the client were killed in mid-frame. */
final class ConnectionResetProxy implements AutoCloseable {

    private final ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    private final Socket broker;
    private final AtomicLong remainingBytes;

    ConnectionResetProxy(int brokerPort, long limitBytes, WorkloadClients clients) throws IOException {
        remainingBytes = new AtomicLong(limitBytes);
        broker = new Socket(InetAddress.getLoopbackAddress(), brokerPort);
        broker.setSoLinger(true, 0);
        clients.start(() -> {
            Socket client = listener.accept();
            clients.start(() -> forward(client, broker));
            forward(broker, client);
        });
    }

    int port() {
        return listener.getLocalPort();
    }

    /** Whether the proxy, rather than the broker, ended the connection. */
    boolean hasDisconnected() {
        return remainingBytes.get() <= 0;
    }

    private void forward(Socket from, Socket to) throws IOException {
        byte[] buffer = new byte[64 << 10];
        try (from; to) {
            to.setTcpNoDelay(true);
            InputStream input = from.getInputStream();
            for (int n = input.read(buffer); n > 0 && remainingBytes.addAndGet(-n) > 0; n = input.read(buffer)) {
                to.getOutputStream().write(buffer, 0, n);
            }
        } catch (IOException e) {
            if (!hasDisconnected()) {
                throw e;
            }
        }
    }

    @Override
    public void close() throws IOException {
        remainingBytes.set(0);
        broker.close();
        listener.close();
    }
}
