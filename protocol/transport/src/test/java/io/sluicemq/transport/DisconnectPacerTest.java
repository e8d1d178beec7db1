package io.sluicemq.transport;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.netty.buffer.ByteBuf;
import io.netty.channel.epoll.EpollSocketChannel;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.testkit.ExceedsLimit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DisconnectPacerTest {

    private static final int CLIENTS = 3 * DisconnectPacer.DISCONNECTS_PER_POLL;
    private static final int TCP_ESTABLISHED = 1;

    private final TaskFailureHandler failures = new TaskFailureHandler();
    private final List<Socket> clients = new ArrayList<>();
    /** The connections whose engines have not learned of a disconnect. */
    private final Set<NettyConnection> connected = ConcurrentHashMap.newKeySet();
    private final CountDownLatch frames = new CountDownLatch(CLIENTS);
    private final CountDownLatch closes = new CountDownLatch(CLIENTS);
    private NettyLoopGroup loops;
    private TcpListener listener;
    private TransportConnection bystander;
    private Runnable afterFirstPoll;

    private final class BystanderSession extends StubProtocol.FrameSession {
        BystanderSession(TransportConnection wire) {
            super(wire);
            bystander = wire;
            wire.authenticated();
            wire.out().writeByte('!');
        }

        @Override
        protected void frame(ByteBuf frame) {
            frame.release();
        }
    }

    private final class DisconnectingSession extends StubProtocol.FrameSession {
        DisconnectingSession(TransportConnection wire) {
            super(wire);
            connected.add((NettyConnection) wire);
            wire.authenticated();
            wire.out().writeByte('!');
        }

        @Override
        protected void frame(ByteBuf frame) {
            frame.release();
            frames.countDown();
        }

        @Override
        public boolean peerClosed() {
            if (connected.size() == CLIENTS) {
                wire.loop().execute(afterFirstPoll);
            }
            connected.remove(wire);
            return true;
        }

        @Override
        public void inputEnded() {
            wire.close();
        }

        @Override
        public void closed() {
            closes.countDown();
        }
    }

    @BeforeEach
    void connect() throws Exception {
        assumeTrue(SocketIoBackend.EPOLL.isAvailable());
        loops = new NettyLoopGroup(1, SocketIoBackend.EPOLL, failures, Duration.ZERO, SocketBudget.unlimited());
        listener = TcpListener.open(loops, List.of(new StubProtocol("USER", DisconnectingSession::new),
                new StubProtocol("STAY", BystanderSession::new)), ListenerOptions.of("127.0.0.1", 0));
        for (int i = 0; i < CLIENTS; i++) {
            clients.add(open("USER"));
        }
    }

    private Socket open(String header) throws IOException {
        Socket client = new Socket(InetAddress.getLoopbackAddress(), listener.address().getPort());
        client.setTcpNoDelay(true);
        client.getOutputStream().write(header.getBytes(US_ASCII));
        assertThat(client.getInputStream().read()).isEqualTo('!');
        return client;
    }

    @AfterEach
    void stop() throws IOException {
        for (Socket client : clients) {
            client.close();
        }
        if (loops != null) {
            loops.close();
        }
        assertThat(failures.count()).isZero();
    }

    /** Holds the loop meanwhile, so that one poll reports every socket. Returns once all connections have closed. */
    private void disconnectAll(boolean reset) throws Exception {
        CompletableFuture<Void> held = new CompletableFuture<>();
        CompletableFuture<Void> released = new CompletableFuture<>();
        loops.loop(0).execute(() -> {
            held.complete(null);
            released.join();
        });
        try {
            held.get();
            for (Socket client : clients) {
                client.getOutputStream().write(new byte[Integer.BYTES]);
                client.setSoLinger(reset, 0);
                client.close();
            }
            await().until(() -> connected.stream()
                    .noneMatch(each -> ((EpollSocketChannel) each.channel()).tcpInfo().state() == TCP_ESTABLISHED));
        } finally {
            released.complete(null);
        }
        closes.await();
    }

    @Test
    @ExceedsLimit("Client disconnects that epoll reports")
    void shouldLeaveDisconnectsForLaterPollsAndAllowNoDeliveryToThem() throws Exception {
        CompletableFuture<List<Boolean>> writable = new CompletableFuture<>();
        afterFirstPoll = () -> {
            writable.complete(connected.stream().map(NettyConnection::isWritable).toList());
            boolean served = bystander.isWritable();
            bystander.out().writeBoolean(served);
        };

        try (Socket socket = open("STAY")) {
            disconnectAll(false);

            assertThat(socket.getInputStream().read()).as("the bystander accepts deliveries").isOne();
        }
        assertThat(writable.get()).hasSize(CLIENTS - DisconnectPacer.DISCONNECTS_PER_POLL).containsOnly(false);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldReadTheLastInputAlthoughAResponseIsWrittenMeanwhile(boolean reset) throws Exception {
        afterFirstPoll = () -> connected.forEach(each -> each.out().writeByte('!'));

        disconnectAll(reset);

        assertThat(frames.getCount()).isZero();
    }
}
