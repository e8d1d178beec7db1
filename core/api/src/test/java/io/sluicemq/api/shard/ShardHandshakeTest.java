package io.sluicemq.api.shard;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.shard.ShardHandshake.Purpose;
import io.sluicemq.base.NodeProtocolVersions;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Shard a dials shard b. */
class ShardHandshakeTest {

    private static final String WRONG_PROOF = "the two shards have different values of shards.secret";

    private final ByteBuf toA = Unpooled.buffer();
    private final ByteBuf toB = Unpooled.buffer();
    private Purpose purpose = Purpose.CONTROL;
    private Set<Purpose> served = EnumSet.allOf(Purpose.class);
    private String secret = "secret";
    private String dialed = "b";
    private ShardHandshake a;
    private ShardHandshake b;

    private void connect() {
        connect("1-2", "1-2");
    }

    private void connect(String versionsOfA, String versionsOfB) {
        toA.clear();
        toB.clear();
        a = ShardHandshake.dial(() -> toB, purpose, "a", dialed, NodeProtocolVersions.parse(versionsOfA), () -> secret);
        b = ShardHandshake.accept(
                () -> toA, served, "b", NodeProtocolVersions.parse(versionsOfB), () -> Set.of("secret", "next"));
    }

    private void exchangeChallenges() throws IOException {
        assertThat(b.read(toB)).isFalse();
        assertThat(a.read(toA)).isFalse();
    }

    private void complete() throws IOException {
        exchangeChallenges();
        assertThat(b.read(toB)).isTrue();
        assertThat(a.read(toA)).isTrue();
    }

    private void assertBothReport(String reason) {
        assertThatIOException().isThrownBy(() -> b.read(toB)).withMessage(reason);
        assertThatIOException().isThrownBy(() -> a.read(toA)).withMessage(reason);
        assertThat(toA.isReadable()).as("output after the refusal").isFalse();
        assertThat(List.of(a, b)).noneMatch(ShardHandshake::isComplete);
    }

    private static ByteBuf bytes(String text) {
        return Unpooled.copiedBuffer(text, ISO_8859_1);
    }

    @ParameterizedTest
    @EnumSource
    void shouldCompleteByteByByteAndLeaveLaterInputUnread(Purpose chosen) throws IOException {
        purpose = chosen;
        secret = "next";
        connect();
        ByteBuf atA = Unpooled.buffer();
        ByteBuf atB = Unpooled.buffer();
        while (toA.isReadable() || toB.isReadable()) {
            b.read(atB.writeBytes(toB, Math.min(1, toB.readableBytes())));
            a.read(atA.writeBytes(toA, Math.min(1, toA.readableBytes())));
        }

        assertThat(a.read(atA.writeLong(0))).isTrue();
        assertThat(atA.readableBytes()).isEqualTo(Long.BYTES);
        assertThat(b.purpose()).isEqualTo(chosen);
        assertThat(b.peer()).isEqualTo("a");
        assertThat(b.secret()).isEqualTo("next");
    }

    @ParameterizedTest
    @CsvSource({"1, 1-2, 1", "1-2, 1, 1", "1-3, 2-4, 3"})
    void shouldUseTheNewestCommonVersion(String ofA, String ofB, int expected) throws IOException {
        connect(ofA, ofB);
        complete();

        assertThat(List.of(a.version(), b.version())).containsOnly(expected);
    }

    @ParameterizedTest
    @CsvSource({"CONTROL, 1, 2, a", "HANDOVER, 2, 1, b", "MEMBERSHIP, 3, 1, b"})
    void shouldRefuseAShardWithoutACommonVersion(Purpose chosen, String ofA, String ofB, String older)
            throws IOException {
        purpose = chosen;
        connect(ofA, ofB);
        exchangeChallenges();

        assertBothReport("shard a supports node protocol version " + ofA
                + ", but shard b supports node protocol version " + ofB + "; upgrade shard " + older);
    }

    @Test
    void shouldNeitherProveTheSecretToAStrangerNorRepeatItsClaims() throws IOException {
        secret = "guess";
        dialed = "c";
        connect("9", "1");
        exchangeChallenges();

        assertBothReport(WRONG_PROOF);
    }

    @Test
    void shouldAllowOneProofForEachConnection() throws IOException {
        connect();
        exchangeChallenges();
        assertThatIOException().isThrownBy(() -> b.read(bytes("\2\0\0"))).withMessage(WRONG_PROOF);

        assertThat(b.read(toB)).isFalse();
    }

    @Test
    void shouldRefuseAProofForAnotherShard() throws IOException {
        dialed = "c";
        connect();
        exchangeChallenges();

        assertBothReport("shard a has a URL for shard c that leads to shard b");
    }

    @Test
    void shouldRefuseAPurposeThatTheAcceptorDoesNotServe() {
        served = Set.of(Purpose.HANDOVER);
        connect();

        assertBothReport("protocol error: unexpected header");
    }

    @Test
    void shouldRefuseAReplayOfEitherEnd() throws IOException {
        connect();
        complete();
        ByteBuf ofA = toB.readerIndex(0).copy();
        ByteBuf ofB = toA.readerIndex(0).copy();
        connect();

        assertThatIOException().isThrownBy(() -> b.read(ofA)).withMessage(WRONG_PROOF);
        assertThatIOException().isThrownBy(() -> a.read(ofB)).withMessage(WRONG_PROOF);
    }

    @Test
    void shouldRefuseAReflectedProof() throws IOException {
        connect();
        exchangeChallenges();

        assertThatIOException().isThrownBy(() -> a.read(toB)).withMessage(WRONG_PROOF);
    }

    @Test
    void shouldRefuseAProofForAnotherPurpose() throws IOException {
        connect();
        toB.setBytes(0, bytes(Purpose.HANDOVER.header()));
        exchangeChallenges();

        assertBothReport(WRONG_PROOF);
    }

    /** The last 7 bytes of the dialer's challenge are its versions and both names. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3, 4, 6})
    void shouldRefuseAChangedNameOrVersionOfTheDialer(int fromEnd) throws IOException {
        connect();
        int index = toB.writerIndex() - fromEnd;
        toB.setByte(index, toB.getByte(index) + 1);
        exchangeChallenges();

        assertBothReport(WRONG_PROOF);
    }

    @Test
    void shouldRefuseALoweredVersionOfTheAcceptor() throws IOException {
        connect();
        b.read(toB);
        a.read(toA.setByte(toA.writerIndex() - 1, 1));

        assertBothReport(WRONG_PROOF);
    }

    @Test
    void shouldRecognizeABrokerThatIsNotAShard() {
        connect();

        assertThatIOException().isThrownBy(() -> a.read(bytes("AMQP\0\1\0\0"))).withMessageContaining("not a shard");
    }

    @Test
    void shouldSanitizeTheReasonOfARefusal() {
        connect();
        b.refuse("a\nb" + "c".repeat(100_000));

        assertThatIOException().isThrownBy(() -> a.read(toA)).withMessageMatching("a\\?bc{497}…");
    }
}
