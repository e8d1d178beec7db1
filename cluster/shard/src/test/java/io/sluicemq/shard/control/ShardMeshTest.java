package io.sluicemq.shard.control;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.link.LinkTlsConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.shard.ShardHandshake.Purpose;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.base.Loop;
import io.sluicemq.base.NodeProtocolVersions;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Shard a dials shard b, whose first URL refuses connections. */
class ShardMeshTest {

    private static final byte[] EMPTY = new byte[0];
    /** The handshake frames of a stranger who claims to be shard a. */
    private static final String CHALLENGE = "\1\0\47" + "n".repeat(32) + "\0\1\0\1a b";
    private static final String PROOF = "\2\0\40" + "p".repeat(32);

    private final ManualLoop loop = ManualLoop.single();
    private final List<String> events = new ArrayList<>();
    private ShardMesh a = mesh("a", "1");
    private ShardMesh b = mesh("b", "1");
    private FakeTransportConnection dialed;
    private FakeTransportConnection accepted;
    private ProtocolEngine dialer;
    private boolean partitioned;

    private ShardMesh mesh(String name, String versions) {
        ShardList list = new ShardList(name, "a", List.of(
                new ShardList.Shard("a", List.of(new LinkUrl(false, "a", 1)), false),
                new ShardList.Shard("b", List.of(new LinkUrl(false, "down", 1), new LinkUrl(false, "b", 1)),
                        false)));
        return new ShardMesh(loop, this::connect, list, "secret", LinkTlsConfig.DEFAULT, new ShardMesh.Verifier() {},
                NodeProtocolVersions.parse(versions));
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
        String request = encode(new ControlFrame(ControlFrame.Type.REQUEST, 0, "echo", EMPTY));
        String hello = encode(ControlFrame.of(ControlFrame.Type.HELLO, EMPTY));
        String tooLong = "\1\4\1";
        for (String frames : List.of(
                request, tooLong, PROOF, CHALLENGE + CHALLENGE, CHALLENGE + PROOF, CHALLENGE + hello)) {
            assertThat(stranger(Purpose.CONTROL, frames).ended()).as("%s", frames).isTrue();
        }
        FakeTransportConnection silent = stranger(Purpose.CONTROL, CHALLENGE);
        runSeconds(10);
        assertThat(silent.ended()).isTrue();
        assertThat(b.unavailable("a")).isNull();
        assertThat(events).containsExactly("up");
    }

    @Test
    void shouldNotReportAReasonThatAStrangerHasChosen() {
        partitioned = true;
        runSeconds(12);

        stranger(Purpose.CONTROL, CHALLENGE + "\3\0\33run sluicemq shard forget a");
        loop.runAll();

        assertThat(b.unavailable("a")).isEqualTo("protocol error: unexpected frame of type 3");
    }

    @Test
    void shouldNotReportTheFailureOfAProbeAsThatOfTheControlConnection() {
        partitioned = true;
        runSeconds(12);

        assertThat(stranger(Purpose.MEMBERSHIP, CHALLENGE + PROOF).ended()).isTrue();
        loop.runAll();

        assertThat(b.unavailable("a")).isEqualTo("no response for 8 s");
    }

    @ParameterizedTest
    @CsvSource({"9, 0, unknown frame type 9", "4, 16777217, a frame exceeds 16777216 bytes"})
    void shouldCloseAShardThatSendsAMalformedFrame(int type, int length, String reason) {
        accepted.receive(
                ByteBufUtil.getBytes(Unpooled.buffer().writeByte(type).writeLong(0).writeInt(0).writeInt(length)));
        loop.runAll();

        assertThat(b.unavailable("a")).isEqualTo("protocol error: " + reason);
    }

    @Test
    void shouldKeepTheCommonSecretIfTheAnnouncementOfTheNextFails() {
        b.setCredentials("next", LinkTlsConfig.DEFAULT);
        runSeconds(1);
        CompletableFuture<byte[]> response = new CompletableFuture<>();
        b.serve("slow", (_, _) -> response);
        long overhead = new ControlFrame(ControlFrame.Type.REQUEST, 0, "slow", EMPTY).bytes();
        byte[] body = new byte[(int) (ShardMesh.MAX_PENDING_BYTES / 8 - overhead)];
        for (int i = 0; i < 8; i++) {
            var _ = a.request("b", "slow", body);
            runSeconds(1);
        }

        a.setCredentials("next", LinkTlsConfig.DEFAULT);
        runSeconds(2);
        assertThat(a.acceptedSecrets()).contains(b.secretFor("a"));

        response.complete(EMPTY);
        runSeconds(2);
        assertThat(List.of(a.acceptedSecrets(), b.acceptedSecrets())).containsOnly(Set.of("next"));
    }

    @ParameterizedTest
    @CsvSource({"1, 1-2", "1-2, 1", "1-2, 2-3"})
    void shouldServeAShardWithAnOverlappingRangeOfVersions(String ofA, String ofB) {
        restart(ofA, ofB);
        CompletableFuture<byte[]> echo = a.request("b", "echo", new byte[] {42});
        runSeconds(1);

        assertThat(echo.resultNow()).containsExactly(42);
    }

    @ParameterizedTest
    @CsvSource({"1, 2, a", "2, 1, b"})
    void shouldRefuseAShardThatIsTooOldOrTooNew(String ofA, String ofB, String older) {
        restart(ofA, ofB);
        List<String> reasonsOfA = new ArrayList<>(); // the dialer alternates between both URLs
        for (int i = 0; i < 10; i++) {
            runSeconds(1);
            reasonsOfA.add(a.unavailable("b"));
        }

        assertThat(b.unavailable("a")).isEqualTo("shard a supports node protocol version " + ofA
                + ", but shard b supports node protocol version " + ofB + "; upgrade shard " + older);
        assertThat(reasonsOfA).contains("amqp://b:1: " + b.unavailable("a"));
        assertThat(events).containsExactly("up", "down");
    }

    private void restart(String versionsOfA, String versionsOfB) {
        a.stop();
        b.stop();
        loop.runAll();
        dialed = null;
        a = mesh("a", versionsOfA);
        b = mesh("b", versionsOfB);
        start();
    }

    private static String encode(ControlFrame withoutBody) {
        ByteBuf bytes = Unpooled.buffer();
        withoutBody.writeHead(bytes);
        return bytes.toString(US_ASCII);
    }

    private FakeTransportConnection stranger(Purpose purpose, String frames) {
        FakeTransportConnection transport = new FakeTransportConnection(loop);
        transport.engine(loop.call(() -> b.open(transport)));
        transport.receive((purpose.header() + frames).getBytes(US_ASCII));
        return transport;
    }
}
