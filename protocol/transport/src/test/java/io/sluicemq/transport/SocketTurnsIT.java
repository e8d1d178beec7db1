package io.sluicemq.transport;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.ResourceUsage;
import io.sluicemq.testkit.ExceedsLimit;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestCertificates;
import io.sluicemq.testkit.TestDeadline;
import io.sluicemq.transport.websocket.WebSocketProtocol;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Floods the layers below the protocol, which itself sees almost nothing. */
@Tag("full")
class SocketTurnsIT {
    private static final byte[] EMPTY_FRAME = new byte[4];

    @TempDir
    static Path dir;

    private static TestCertificates certificates;

    private final TaskFailureHandler failures = new TaskFailureHandler();
    private final UnpooledByteBufAllocator allocator = new UnpooledByteBufAllocator(true);
    private final NettyLoopGroup loops = new NettyLoopGroup(
            1, SocketIoBackend.preferred(), failures, Duration.ZERO, SocketBudget.unlimited(), allocator);
    private final AtomicInteger frames = new AtomicInteger();
    private final CompletableFuture<Integer> framesAtEndOfInput = new CompletableFuture<>();
    private final AtomicLong maxUnprocessedBytes = new AtomicLong();
    private final AtomicInteger maxFramesPerIteration = new AtomicInteger();
    private final List<Socket> sockets = new ArrayList<>();
    private TcpListener listener;

    /** Collects output while it is held, so that the listener receives it in few reads. */
    private static final class BatchingSocket extends Socket {
        final ByteArrayOutputStream batch = new ByteArrayOutputStream();
        boolean held;

        @Override
        public OutputStream getOutputStream() throws IOException {
            OutputStream direct = super.getOutputStream();
            return new OutputStream() {
                @Override
                public void write(int value) {
                    throw new UnsupportedOperationException();
                }

                @Override
                public void write(byte[] bytes, int offset, int length) throws IOException {
                    (held ? batch : direct).write(bytes, offset, length);
                }
            };
        }

        void send() throws IOException {
            held = false;
            batch.writeTo(getOutputStream());
            batch.reset();
        }
    }

    /** Like MQTT and STOMP, it processes the input of a lost socket. It is slow enough to need several turns. */
    private final class DrainingSession extends StubProtocol.FrameSession {
        private static final long FRAME_NANOS = ShortWait.of(Duration.ofNanos(100_000)).toNanos();

        private int iterationFrames;

        DrainingSession(TransportConnection wire, boolean loggedIn) {
            super(wire);
            if (loggedIn) {
                wire.authenticated();
            }
            wire.out().writeByte('!');
        }

        @Override
        protected void frame(ByteBuf frame) {
            frame.release();
            long processedBytes = "SLOW".length() + (long) EMPTY_FRAME.length * frames.incrementAndGet();
            maxUnprocessedBytes.accumulateAndGet(wire.receivedBytes() - processedBytes, Math::max);
            if (iterationFrames++ == 0) {
                wire.loop().atIterationEnd(() -> iterationFrames = 0);
            }
            maxFramesPerIteration.accumulateAndGet(iterationFrames, Math::max);
            for (long start = System.nanoTime(); System.nanoTime() - start < FRAME_NANOS;) {
                Thread.onSpinWait();
            }
        }

        @Override
        public boolean peerClosed() {
            return true;
        }

        @Override
        public void inputEnded() {
            framesAtEndOfInput.complete(frames.get());
            wire.close();
        }
    }

    @BeforeAll
    static void certify() {
        certificates = TestCertificates.in(dir);
    }

    @AfterEach
    void shouldLeaveNothingBehind() throws Exception {
        for (Socket socket : sockets) {
            socket.close();
        }
        listener.stop("the test is over", Duration.ofMillis(100)).get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        loops.close();
        assertThat(failures.count()).isZero();
        assertThat(allocator.metric().usedDirectMemory()).isZero();
    }

    private void listen(boolean secure) throws Exception {
        Protocol counting = new StubProtocol("USER", wire -> {
            wire.chargeTo("/", "greedy", "");
            wire.authenticated();
            wire.out().writeByte('!');
            return new StubProtocol.FrameSession(wire) {
                @Override
                protected void frame(ByteBuf frame) {
                    frames.incrementAndGet();
                    frame.release();
                }
            };
        });
        TlsServerContext tls = secure
                ? TlsServerContext.read(certificates.certificate("server"), certificates.key("server"), null,
                        TlsServerContext.ClientAuth.NONE, TlsServerContext.Version.V1_2, KeyPasswords.NONE)
                : null;
        listener = TcpListener.open(loops,
                List.of(counting, new StubProtocol("SLOW", wire -> new DrainingSession(wire, true)),
                        new StubProtocol("ANON", wire -> new DrainingSession(wire, false)),
                        new WebSocketProtocol(List.of(counting), List.of(), Duration.ofSeconds(30))),
                ListenerOptions.of("127.0.0.1", 0).withSecurity(tls, ClientPolicy.DEFAULT));
    }

    private BatchingSocket connect() throws IOException {
        BatchingSocket socket = new BatchingSocket();
        sockets.add(socket);
        socket.setReceiveBufferSize(2048);
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), listener.address().getPort()));
        return socket;
    }

    private SSLSocket secure(Socket socket, String version) throws IOException {
        SSLSocket secure = (SSLSocket) certificates.client(null).getSocketFactory()
                .createSocket(socket, "localhost", socket.getPort(), false);
        secure.setEnabledProtocols(new String[] {version});
        secure.startHandshake();
        return secure;
    }

    private static void logIn(Socket socket) throws IOException {
        logIn(socket, "USER");
    }

    private static void logIn(Socket socket, String protocol) throws IOException {
        socket.getOutputStream().write(protocol.getBytes(US_ASCII));
        assertThat(socket.getInputStream().read()).isEqualTo('!');
    }

    private ResourceUsage time() {
        return LoopTimeScheduler.usageOf(List.of(loops.loop(0).timeScheduler()));
    }

    private boolean hasUserWaited() {
        ResourceUsage time = time();
        return time.denials() > 0
                && time.holders().stream().anyMatch(each -> "greedy".equals(each.holder().nameOf(Holder.Kind.USER)));
    }

    /** A second holder lowers the quantum. */
    private void addBystander(boolean secure) throws IOException {
        if (secure) {
            secure(connect(), "TLSv1.3");
        } else {
            connect().getOutputStream().write("US".getBytes(US_ASCII));
        }
    }

    @Test
    @ExceedsLimit("Unsent records that TLS")
    void shouldCloseAClientThatDoesNotReadTheResponsesToItsKeyUpdates() throws Exception {
        listen(true);
        SSLSocket client = secure(connect(), "TLSv1.3");
        logIn(client);

        assertThatThrownBy(() -> {
            while (true) {
                client.startHandshake();
                assertThat(allocator.metric().usedDirectMemory()).isLessThan(8 << 20);
            }
        }).isInstanceOf(IOException.class);
        assertBystanderLogsIn();
    }

    @Test
    void shouldServeAClientThatReadsTheResponsesToItsKeyUpdates() throws Exception {
        listen(true);
        SSLSocket client = secure(connect(), "TLSv1.3");
        logIn(client);
        for (int i = 0; i < 3 * MeteredTlsHandler.MAX_UNSENT_RECORDS; i++) {
            client.startHandshake();
        }
        client.getOutputStream().write(EMPTY_FRAME);

        await().until(() -> frames.get() == 1);
    }

    @Test
    @ExceedsLimit("TLS records without")
    void shouldLimitKeyUpdatesBeforeTheLogin() throws Exception {
        listen(true);
        BatchingSocket socket = connect();
        SSLSocket client = secure(socket, "TLSv1.3");
        socket.held = true;
        for (int i = 0; i <= MeteredTlsHandler.MAX_UNSCHEDULED_CONTROL_RECORDS; i++) {
            client.startHandshake();
        }
        socket.send();

        assertThatThrownBy(() -> logIn(client)).isInstanceOfAny(IOException.class, AssertionError.class);
        await().until(() -> listener.counters().open() == 0);
        assertBystanderLogsIn();
    }

    @Test
    void shouldRefuseRenegotiation() throws Exception {
        listen(true);
        SSLSocket client = secure(connect(), "TLSv1.2");
        logIn(client);
        client.startHandshake();

        await().until(() -> listener.counters().open() == 0);
    }

    @Test
    void shouldDecodeTlsRecordsInTurnsAndLoseNoneAtTheEnd() throws Exception {
        listen(true);
        addBystander(true);
        BatchingSocket socket = connect();
        SSLSocket client = secure(socket, "TLSv1.3");
        logIn(client);
        int sent = 0;
        for (boolean last = false; !last;) {
            last = hasUserWaited();
            int before = sent;
            await().pollInterval(Duration.ofMillis(5)).until(() -> frames.get() == before);
            socket.held = true;
            for (; sent < before + 8_000; sent++) {
                client.getOutputStream().write(EMPTY_FRAME);
            }
            socket.send();
        }
        socket.shutdownOutput();

        int total = sent;
        await().untilAsserted(() -> assertThat(frames).hasValue(total));
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void shouldDecryptTheRecordsOfALostSocketOnlyInTurns(String version) throws Exception {
        listen(true);
        BatchingSocket socket = connect();
        SSLSocket client = secure(socket, version);
        logIn(client, "SLOW");
        socket.held = true;
        writeRecords(client, 600);
        if (version.equals("TLSv1.3")) {
            client.startHandshake(); // a key update, which asks for a response
        }
        writeRecords(client, 200);
        socket.batch.write(new byte[] {23, 3, 3, 0, 100, 0}); // a truncated record

        sendAndReset(socket);

        assertThat(framesAtEndOfInput.get()).isEqualTo(800);
        assertThat(maxUnprocessedBytes).hasValueLessThanOrEqualTo(EMPTY_FRAME.length);
    }

    @Test
    void shouldDecryptManyRecordsInTurnsBeforeTheLogin() throws Exception {
        listen(true);
        BatchingSocket socket = connect();
        SSLSocket client = secure(socket, "TLSv1.3");
        logIn(client, "ANON");
        socket.held = true;
        writeRecords(client, 800);

        sendAndReset(socket);

        assertThat(framesAtEndOfInput.get()).isEqualTo(800);
        assertThat(maxFramesPerIteration).hasValueLessThan(400);
    }

    @Test
    void shouldStopAtACorruptRecordOfALostSocket() throws Exception {
        listen(true);
        BatchingSocket socket = connect();
        SSLSocket client = secure(socket, "TLSv1.3");
        logIn(client, "SLOW");
        socket.held = true;
        writeRecords(client, 600);
        socket.batch.write(Arrays.copyOf(new byte[] {23, 3, 3, 0, 100}, 105));
        writeRecords(client, 200);

        sendAndReset(socket);

        await().until(() -> listener.counters().open() == 0);
        assertThat(frames).hasValue(600);
        assertThat(framesAtEndOfInput).isNotDone();
    }

    private static void writeRecords(SSLSocket client, int count) throws IOException {
        for (int i = 0; i < count; i++) {
            client.getOutputStream().write(EMPTY_FRAME);
        }
    }

    /** Holds the loop meanwhile, so that it finds the input and the reset together. The batch must fit into TCP's window. */
    private void sendAndReset(BatchingSocket socket) throws Exception {
        CompletableFuture<Void> held = new CompletableFuture<>();
        CompletableFuture<Void> released = new CompletableFuture<>();
        loops.loop(0).execute(() -> {
            held.complete(null);
            released.join();
        });
        try {
            held.get();
            socket.setTcpNoDelay(true);
            socket.send();
            socket.setSoLinger(true, 0);
            socket.close();
        } finally {
            released.complete(null);
        }
    }

    /** The first byte is that of a pong, or of a continuation that is not final. */
    @ParameterizedTest
    @ValueSource(ints = {0x8A, 0x00})
    void shouldDecodeEmptyWebSocketFramesInTurns(int first) throws Exception {
        listen(false);
        addBystander(false);
        Socket client = connect();
        OutputStream out = client.getOutputStream();
        out.write(("GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n")
                .getBytes(US_ASCII));
        out.write(new byte[] {2, (byte) 0x84, 0, 0, 0, 0, 'U', 'S', 'E', 'R'});
        DataInputStream in = new DataInputStream(client.getInputStream());
        while (in.readByte() != '!') {
            // The response to the upgrade precedes that to the login.
        }
        byte[] flood = new byte[6 * 100_000];
        for (int i = 0; i < flood.length; i += 6) {
            flood[i] = (byte) first;
            flood[i + 1] = (byte) 0x80;
        }
        while (!hasUserWaited()) {
            out.write(flood);
        }
        out.write(new byte[] {(byte) 0x80, (byte) 0x84, 0, 0, 0, 0, 0, 0, 0, 0});
        client.shutdownOutput();

        await().until(() -> frames.get() == 1);
    }

    @Tag("extended")
    @Test
    @ExceedsLimit("Cached TLS sessions")
    void shouldAcceptMoreSessionsThanItCaches() throws Exception {
        listen(true);
        SSLSocket first = secure(connect(), "TLSv1.2");
        logIn(first);
        for (int i = 0; i < 520; i++) {
            try (Socket socket = connect()) {
                logIn(secure(socket, "TLSv1.2"));
            }
        }

        first.getOutputStream().write(EMPTY_FRAME);
        await().until(() -> frames.get() == 1);
        assertBystanderLogsIn();
    }

    private void assertBystanderLogsIn() throws IOException {
        logIn(secure(connect(), "TLSv1.3"));
    }
}
