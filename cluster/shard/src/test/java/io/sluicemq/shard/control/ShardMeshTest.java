package io.sluicemq.shard.control;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.link.LinkTlsConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.base.Loop;
import io.sluicemq.testkit.FakeTransportConnection;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Shard a dials shard b, whose first URL refuses connections. */
class ShardMeshTest {

    private static final byte[] EMPTY = new byte[0];

    private final ManualLoop loop = ManualLoop.single();
    private final List<String> events = new ArrayList<>();
    private final ShardMesh a = mesh("a");
    private final ShardMesh b = mesh("b");
    private FakeTransportConnection dialed;
    private FakeTransportConnection accepted;
    private ProtocolEngine dialer;
    private boolean partitioned;

    private ShardMesh mesh(String name) {
        ShardList list = new ShardList(name, "a", List.of(
                new ShardList.Shard("a", List.of(new LinkUrl(false, "a", 1)), false),
                new ShardList.Shard("b", List.of(new LinkUrl(false, "down", 1), new LinkUrl(false, "b", 1)),
                        false)));
        return new ShardMesh(loop, this::connect, list, "secret", LinkTlsConfig.DEFAULT, new ShardMesh.Verifier() {});
    }

    private void connect(LinkUrl url, LinkTlsConfig tls, Loop owner, OutboundConnector.ConnectHandler handler) {
        owner.execute(() -> {
            if (partitioned || url.host().equals("down")) {
                handler.onConnectFailed("connection refused");
                return;
            }
            dialed = new FakeTransportConnection(loop);
            accepted = new FakeTransportConnection(loop);
            dialer = handler.onConnected(dialed);
            dialed.engine(dialer);
            accepted.engine(b.open(accepted));
        });
    }

    @BeforeEach
    void start() {
        b.serve("echo", (_, body) -> CompletableFuture.completedFuture(body));
        b.serve("never", (_, _) -> new CompletableFuture<>());
        b.serve("fail", (_, _) -> {
            throw new IllegalStateException("no");
        });
        a.addListener(new ShardNetwork.Listener() {
            @Override
            public void onConnected(String shard) {
                events.add("up");
            }

            @Override
            public void onDisconnected(String shard) {
                events.add("down");
            }
        });
        b.start();
        a.start();
        runSeconds(1);
    }

    private void runSeconds(int seconds) {
        for (int i = 0; i < seconds * 10; i++) {
            loop.advance(TimeUnit.MILLISECONDS.toNanos(100));
            if (dialed != null && !partitioned) {
                transfer(dialed, accepted);
                transfer(accepted, dialed);
            }
        }
    }

    /** Splits the bytes within the head of the first frame. */
    private void transfer(FakeTransportConnection from, FakeTransportConnection to) {
        byte[] bytes = from.writtenBytes();
        if (bytes.length > 0) {
            to.receive(Arrays.copyOf(bytes, 10));
            to.receive(Arrays.copyOfRange(bytes, 10, bytes.length));
            loop.runAll();
        }
    }

    private static void assertFailed(CompletableFuture<byte[]> response, String reason) {
        assertThat(response.exceptionNow()).isInstanceOf(ShardRequestException.class).hasMessageContaining(reason);
    }

    @Test
    void shouldKeepTheCommonSecretUntilBothShardsHaveTheNext() {
        a.setCredentials("next", LinkTlsConfig.DEFAULT);
        runSeconds(1);
        assertThat(List.of(a.secretFor("b"), b.secretFor("a"))).containsOnly("secret");
        assertThat(a.acceptedSecrets()).containsOnly("secret", "next");

        b.setCredentials("next", LinkTlsConfig.DEFAULT);
        runSeconds(1);

        assertThat(List.of(a.secretFor("b"), b.secretFor("a"))).containsOnly("next");
        assertThat(List.of(a.acceptedSecrets(), b.acceptedSecrets())).containsOnly(Set.of("next"));
        assertThat(events).containsExactly("up");
    }

    @Test
    void shouldForgetTheEarlierSecretOfAShardThatDisconnects() {
        a.setCredentials("next", LinkTlsConfig.DEFAULT);
        runSeconds(1);

        partitioned = true;
        runSeconds(15);

        assertThat(a.acceptedSecrets()).containsOnly("next");
    }

    @Test
    void shouldAnswerLargeRequestsWhileOthersWaitOrFail() {
        byte[] body = new byte[3 << 20];
        new Random(1).nextBytes(body);
        CompletableFuture<byte[]> slow = a.request("b", "never", EMPTY);
        CompletableFuture<byte[]> failed = a.request("b", "fail", EMPTY);
        CompletableFuture<byte[]> unknown = a.request("b", "other", EMPTY);
        dialed.writable = false;
        CompletableFuture<byte[]> echo = a.request("b", "echo", body);
        runSeconds(1);
        assertThat(echo).isNotDone();

        dialed.writable = true;
        loop.run(dialer::writabilityChanged);
        runSeconds(1);
        assertThat(Arrays.equals(echo.resultNow(), body)).isTrue();
        assertThat(slow).isNotDone();
        assertFailed(failed, "shard b: no");
        assertFailed(unknown, "no service 'other'");
    }

    @Test
    void shouldLimitTheBytesOfUnansweredRequests() {
        dialed.writable = false;
        byte[] body = new byte[4 << 20];
        List<CompletableFuture<byte[]>> responses = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            responses.add(a.request("b", "never", body));
        }
        loop.runAll();
        assertFailed(responses.removeLast(), "the limit is 32 MiB");
        assertThat(responses).noneMatch(CompletableFuture::isDone);
        assertThat(a.pendingBytes()).isBetween(28L << 20, 32L << 20);

        a.disconnect("b", "test");
        loop.runAll();
        assertThat(a.pendingBytes()).isZero();
    }

    @Test
    void shouldStayConnectedWhileIdleAndNoticeAPartitionWithinTenSeconds() {
        runSeconds(60);
        assertThat(events).containsExactly("up");

        partitioned = true;
        CompletableFuture<byte[]> response = a.request("b", "echo", EMPTY);
        runSeconds(10);
        assertFailed(response, "no response for 8 s");
        assertThat(a.unavailable("b")).isNotNull();
        assertThat(b.unavailable("a")).isEqualTo("no response for 8 s");

        partitioned = false;
        runSeconds(4);
        assertThat(events).containsExactly("up", "down", "up");
        assertThat(b.unavailable("a")).isNull();
    }

    @Test
    void shouldCloseStrangersWithoutAffectingTheShardThatTheyName() {
        ControlFrame challenge = new ControlFrame(ControlFrame.Type.CHALLENGE, 0, "a b", new byte[32]);
        List<List<ControlFrame>> attempts = List.of(
                List.of(new ControlFrame(ControlFrame.Type.REQUEST, 0, "echo", EMPTY)),
                List.of(ControlFrame.of(ControlFrame.Type.CHALLENGE, new byte[1025])),
                List.of(ControlFrame.of(ControlFrame.Type.PROOF, new byte[32])),
                List.of(challenge, challenge),
                List.of(challenge, ControlFrame.of(ControlFrame.Type.PROOF, new byte[32])),
                List.of(challenge, ControlFrame.of(ControlFrame.Type.HELLO, EMPTY)));
        for (List<ControlFrame> frames : attempts) {
            assertThat(stranger(frames).ended()).as("%s", frames).isTrue();
        }
        FakeTransportConnection silent = stranger(List.of(challenge));
        runSeconds(10);
        assertThat(silent.ended()).isTrue();
        assertThat(b.unavailable("a")).isNull();
        assertThat(events).containsExactly("up");
    }

    @Test
    void shouldNotReportAReasonThatAStrangerHasChosen() {
        partitioned = true;
        runSeconds(12);

        stranger(List.of(
                new ControlFrame(ControlFrame.Type.CHALLENGE, 0, "a b", new byte[32]),
                new ControlFrame(ControlFrame.Type.CLOSE, 0, "run sluicemq shard forget a", EMPTY)));
        loop.runAll();

        assertThat(b.unavailable("a")).isEqualTo("the connection was closed before authentication");
    }

    private FakeTransportConnection stranger(List<ControlFrame> frames) {
        ByteBuf bytes = Unpooled.buffer().writeBytes(ControlConnection.HEADER.getBytes(US_ASCII));
        for (ControlFrame frame : frames) {
            frame.writeHead(bytes);
            bytes.writeBytes(frame.body());
        }
        FakeTransportConnection transport = new FakeTransportConnection(loop);
        transport.engine(loop.call(() -> b.open(transport)));
        transport.receive(ByteBufUtil.getBytes(bytes));
        return transport;
    }
}
