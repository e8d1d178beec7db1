package io.sluicemq.benchmark;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Logged-in connections with one session each, which send only heartbeats. They use AMQP 1.0, the one protocol that
 * SluiceMQ, RabbitMQ, Artemis and Broker-J share. A client library would need a thread for each.
 */
final class IdleConnectionSet implements AutoCloseable {
    private static final int CONCURRENT_LOGINS = 16;
    private static final int TIMEOUT_MILLIS = 30_000;
    private static final long HEARTBEAT_SECONDS = 25;

    // Frames from AMQP 1.0 §2.3 and §2.7, and SASL from §5.3.
    private static final byte[] SASL_HEADER = {'A', 'M', 'Q', 'P', 3, 1, 0, 0};
    private static final byte[] HEADER = {'A', 'M', 'Q', 'P', 0, 1, 0, 0};
    private static final byte[] SASL_INIT =
            frame(1, "005341c01602" + "a305" + hex("PLAIN") + "a00c" + hex("\0guest\0guest"));
    private static final byte[] OPEN = frame(0, "005310c01202" + "a104" + hex("idle") + "a109" + hex("localhost"));
    private static final byte[] BEGIN = frame(0, "005311c00704" + "40" + "43" + "5264" + "5264");
    private static final byte[] HEARTBEAT = frame(0, "");
    private static final int SASL_MECHANISMS_CODE = 0x40;
    private static final int SASL_OUTCOME_CODE = 0x44;
    private static final int OPEN_CODE = 0x10;
    private static final int BEGIN_CODE = 0x11;

    private final Queue<SocketChannel> channels = new ConcurrentLinkedQueue<>();
    private final ScheduledExecutorService heartbeats = Executors.newSingleThreadScheduledExecutor();
    private volatile IOException failure;

    void open(int port, int count) throws BenchmarkTargetException, InterruptedException {
        List<Callable<Void>> logins = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            // Spread evenly, as the heartbeats of independent clients would be.
            long firstHeartbeatMillis = TimeUnit.SECONDS.toMillis(HEARTBEAT_SECONDS) * i / count;
            logins.add(() -> connect(port, firstHeartbeatMillis));
        }
        try (var pool = Executors.newFixedThreadPool(CONCURRENT_LOGINS)) {
            for (Future<Void> login : pool.invokeAll(logins)) {
                login.get();
            }
        } catch (ExecutionException e) {
            throw new BenchmarkTargetException("cannot open the idle connections: " + failure, e);
        }
    }

    private Void connect(int port, long firstHeartbeatMillis) throws IOException {
        if (failure != null) {
            throw failure;
        }
        try {
            SocketChannel channel = SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            channels.add(channel);
            logIn(channel);
            channel.configureBlocking(false);
            heartbeats.scheduleAtFixedRate(() -> sendHeartbeat(channel), firstHeartbeatMillis,
                    TimeUnit.SECONDS.toMillis(HEARTBEAT_SECONDS), TimeUnit.MILLISECONDS);
            return null;
        } catch (IOException e) {
            failure = e;
            throw e;
        }
    }

    private static void logIn(SocketChannel channel) throws IOException {
        channel.socket().setSoTimeout(TIMEOUT_MILLIS);
        channel.socket().setTcpNoDelay(true);
        var in = new DataInputStream(channel.socket().getInputStream());
        var out = channel.socket().getOutputStream();
        out.write(SASL_HEADER);
        in.readLong();
        expect(in, SASL_MECHANISMS_CODE);
        out.write(SASL_INIT);
        expect(in, SASL_OUTCOME_CODE);
        out.write(HEADER);
        out.write(OPEN);
        in.readLong();
        expect(in, OPEN_CODE);
        out.write(BEGIN);
        expect(in, BEGIN_CODE);
    }

    private static void expect(DataInputStream in, int descriptor) throws IOException {
        byte[] frame = in.readNBytes(in.readInt() - Integer.BYTES);
        if (frame.length < 7 || frame[6] != descriptor) {
            throw new IOException("unexpected frame: " + HexFormat.of().formatHex(frame));
        }
    }

    private void sendHeartbeat(SocketChannel channel) {
        try {
            channel.write(ByteBuffer.wrap(HEARTBEAT));
        } catch (IOException e) {
            failure = e;
        }
    }

    /** Fails if the broker has closed a connection. It has nothing else to send, because no heartbeats were requested. */
    void verifyOpen() throws BenchmarkTargetException {
        ByteBuffer buffer = ByteBuffer.allocate(256);
        try {
            for (SocketChannel channel : channels) {
                if (channel.read(buffer) != 0) {
                    throw new IOException(new String(buffer.array(), 0, buffer.position(), StandardCharsets.US_ASCII));
                }
            }
            if (failure != null) {
                throw failure;
            }
        } catch (IOException e) {
            throw new BenchmarkTargetException("the broker closed an idle connection: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() throws IOException {
        heartbeats.shutdownNow();
        for (SocketChannel channel : channels) {
            try (channel) {
                channel.socket().setSoLinger(true, 0); // leaves no port in TIME_WAIT for the next run
            }
        }
    }

    private static String hex(String text) {
        return HexFormat.of().formatHex(text.getBytes(StandardCharsets.US_ASCII));
    }

    private static byte[] frame(int type, String hexBody) {
        return HexFormat.of().parseHex("%08x02%02x0000%s".formatted(8 + hexBody.length() / 2, type, hexBody));
    }
}
