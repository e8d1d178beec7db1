package io.sluicemq.benchmark;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * AMQP 0-9-1 clients that log in, open a channel and reconnect at once, all on the calling thread. RabbitMQ's Java client
 * starts several threads for each connection, which takes more processor time than the nodes on the same machine need.
 */
final class ReconnectingClients implements Closeable {
    // The class ID and the method ID.
    private static final int START = 10 << 16 | 10;
    private static final int START_OK = 10 << 16 | 11;
    private static final int TUNE = 10 << 16 | 30;
    private static final int TUNE_OK = 10 << 16 | 31;
    private static final int OPEN = 10 << 16 | 40;
    private static final int OPEN_OK = 10 << 16 | 41;
    private static final int CLOSE = 10 << 16 | 50;
    private static final int CLOSE_OK = 10 << 16 | 51;
    private static final int CHANNEL_OPEN = 20 << 16 | 10;
    private static final int CHANNEL_OPEN_OK = 20 << 16 | 11;

    private static final int FRAME_HEADER_BYTES = 7;

    /** @param duration from the first closed connection until the last client has a channel again */
    record Outage(Duration duration, int failedAttempts) {}

    private final Selector selector = Selector.open();
    private final List<Client> clients = new ArrayList<>();
    private final Duration timeout;
    private int closed;
    private int opened;
    private int failedAttempts;
    private long firstCloseNanos;

    ReconnectingClients(Duration timeout) throws IOException {
        this.timeout = timeout;
    }

    /** Returns when the new client has a channel. */
    void add(int port) throws IOException {
        var client = new Client(port);
        clients.add(client);
        client.connect();
        runUntilOpen(0);
    }

    /** Returns when every client has lost its connection and has a channel again. */
    Outage awaitReconnects() throws IOException {
        closed = 0;
        failedAttempts = 0;
        runUntilOpen(clients.size());
        return new Outage(Duration.ofNanos(System.nanoTime() - firstCloseNanos), failedAttempts);
    }

    private void runUntilOpen(int expectedCloses) throws IOException {
        long start = System.nanoTime();
        while (closed < expectedCloses || opened < clients.size()) {
            if (System.nanoTime() - start > timeout.toNanos()) {
                throw new IOException(opened + " clients are connected after " + closed + " closes");
            }
            selector.select(timeout.toMillis());
            for (SelectionKey key : selector.selectedKeys()) {
                ((Client) key.attachment()).onReady(key);
            }
            selector.selectedKeys().clear();
        }
    }

    @Override
    public void close() throws IOException {
        for (Client client : clients) {
            client.socket.close();
        }
        selector.close();
    }

    private final class Client {
        private final int port;
        private final ByteBuffer input = ByteBuffer.allocate(4096);
        private SocketChannel socket;
        private boolean open;

        Client(int port) {
            this.port = port;
        }

        void connect() throws IOException {
            input.clear();
            socket = SocketChannel.open().setOption(StandardSocketOptions.TCP_NODELAY, true);
            socket.configureBlocking(false);
            boolean connected = socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            socket.register(selector, connected ? SelectionKey.OP_WRITE : SelectionKey.OP_CONNECT, this);
        }

        void onReady(SelectionKey key) throws IOException {
            if (tryAdvance(key)) {
                return;
            }
            if (open) {
                open = false;
                opened--;
                firstCloseNanos = closed++ == 0 ? System.nanoTime() : firstCloseNanos;
            } else {
                failedAttempts++;
            }
            socket.close();
            connect();
        }

        /** Returns false if the connection has ended. */
        private boolean tryAdvance(SelectionKey key) {
            try {
                if (key.isReadable()) {
                    return socket.read(input) >= 0 && answerFrames();
                }
                if (socket.finishConnect()) {
                    key.interestOps(SelectionKey.OP_READ);
                    socket.write(ByteBuffer.wrap(new byte[] {'A', 'M', 'Q', 'P', 0, 0, 9, 1}));
                }
                return true;
            } catch (IOException reset) {
                return false;
            }
        }

        private boolean answerFrames() throws IOException {
            while (input.position() > FRAME_HEADER_BYTES && input.position() > FRAME_HEADER_BYTES + input.getInt(3)) {
                int method = input.getInt(FRAME_HEADER_BYTES);
                input.flip().position(FRAME_HEADER_BYTES + input.getInt(3) + 1).compact();
                switch (method) {
                    case START -> send(0, START_OK, "\0\0\0\0\5PLAIN\0\0\0\14\0guest\0guest\5en_US");
                    case TUNE -> {
                        send(0, TUNE_OK, "\0\1\0\0\20\0\0\0"); // one channel, frames of 4 KiB, no heartbeats
                        send(0, OPEN, "\1/\0\0");
                    }
                    case OPEN_OK -> send(1, CHANNEL_OPEN, "\0");
                    case CHANNEL_OPEN_OK -> {
                        open = true;
                        opened++;
                    }
                    case CLOSE -> {
                        send(0, CLOSE_OK, "");
                        return false;
                    }
                    default -> throw new IllegalStateException("unexpected method " + Integer.toHexString(method));
                }
            }
            return true;
        }

        /** The whole handshake fits into the socket's buffer, so no write is partial. */
        private void send(int channel, int method, String arguments) throws IOException {
            int size = Integer.BYTES + arguments.length();
            socket.write(ByteBuffer.allocate(FRAME_HEADER_BYTES + size + 1).put((byte) 1).putShort((short) channel)
                    .putInt(size).putInt(method).put(arguments.getBytes(StandardCharsets.ISO_8859_1)).put((byte) 0xCE)
                    .flip());
        }
    }
}
