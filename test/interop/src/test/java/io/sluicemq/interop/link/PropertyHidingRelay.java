package io.sluicemq.interop.link;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/** Relays TCP connections and changes the name of one link property, so that neither broker recognizes it. */
final class PropertyHidingRelay implements AutoCloseable {

    private final ServerSocket server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
    private final String name;

    PropertyHidingRelay(int targetPort, String name) throws IOException {
        this.name = name;
        Thread.startVirtualThread(() -> {
            try {
                while (true) {
                    Socket client = server.accept();
                    Socket target = new Socket(server.getInetAddress(), targetPort);
                    Thread.startVirtualThread(() -> copy(client, target));
                    Thread.startVirtualThread(() -> copy(target, client));
                }
            } catch (IOException e) {
                // The relay or the target was closed.
            }
        });
    }

    int port() {
        return server.getLocalPort();
    }

    private void copy(Socket from, Socket to) {
        try (from; to) {
            to.setTcpNoDelay(true);
            byte[] buffer = new byte[8192];
            String recent = " ".repeat(name.length());
            for (int length; (length = from.getInputStream().read(buffer)) > 0;) {
                // The name may span two reads.
                String text = recent + new String(buffer, 0, length, StandardCharsets.ISO_8859_1);
                for (int at = text.indexOf(name, 1); at >= 0; at = text.indexOf(name, at + 1)) {
                    buffer[at - 1] = '_'; // the last character of the name
                }
                recent = text.substring(length);
                to.getOutputStream().write(buffer, 0, length);
            }
        } catch (IOException e) {
            // One of the brokers has closed the connection.
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
