package io.sluicemq.protocol.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.protocol.common.InMemoryBroker.Connection;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Records a valid conversation and replays damaged copies of it, each against a new broker. No replay may throw, leak
 * or leave a connection that is open and does not respond. Frames must start with their length as a 32-bit integer.
 */
public abstract class DamagedInputContract {
    private List<byte[]> frames;
    private Replay intact;

    private record Replay(List<Byte> replyTypes, boolean closed, long readyMessages, long unsettledMessages) {}

    protected abstract ProtocolProvider provider();

    /** Returns the bytes that precede the first frame. The transport passes them to the engine in one piece. */
    protected abstract byte[] preamble();

    /** Sends one frame at a time, causes no error, and leaves the connection open. */
    protected abstract void converse(Connection connection);

    /** Returns a frame to which the broker responds in every state. */
    protected abstract byte[] ping();

    /** Tests the first byte of a frame from the broker. */
    protected abstract boolean isError(byte type);

    @BeforeEach
    void recordConversation() {
        try (InMemoryBroker broker = new InMemoryBroker(provider())) {
            Connection connection = broker.connect();
            converse(connection);
            frames = connection.sent().stream().filter(bytes -> !Arrays.equals(bytes, preamble())).toList();
        }
        intact = replay("no damage", frames);
        assertThat(intact.closed()).isFalse();
        assertThat(intact.replyTypes()).isNotEmpty().noneMatch(this::isError);
    }

    @Test
    void shouldAcceptEveryFrameSplitAtEveryOffset() {
        int longest = frames.stream().mapToInt(frame -> frame.length).max().orElseThrow();
        for (int offset = 1; offset < longest; offset++) {
            List<byte[]> pieces = new ArrayList<>();
            for (byte[] frame : frames) {
                int at = Math.min(offset, frame.length - 1);
                pieces.add(Arrays.copyOf(frame, at));
                pieces.add(Arrays.copyOfRange(frame, at, frame.length));
            }
            String damage = "split at " + offset;
            assertThat(replay(damage, pieces)).as(damage).isEqualTo(intact);
        }
    }

    /** A frame may lose fields that are optional or that the broker does not read. */
    @Test
    void shouldReportEveryTruncatedFrameOrTreatItAsComplete() {
        for (int index = 0; index < frames.size(); index++) {
            for (int length = 1; length < frames.get(index).length - Integer.BYTES; length++) {
                List<byte[]> damaged = new ArrayList<>(frames);
                damaged.set(index, withLength(Arrays.copyOf(frames.get(index), Integer.BYTES + length), length));
                String damage = "frame " + index + " truncated to " + length + " bytes";
                Replay replay = replay(damage, damaged);
                if (replay.replyTypes().stream().noneMatch(this::isError)) {
                    assertThat(replay).as(damage).isEqualTo(intact);
                }
            }
        }
    }

    @Test
    void shouldCloseTheConnectionForAnImpossibleFrameLength() {
        for (int index = 0; index < frames.size(); index++) {
            for (int length : new int[] {-1, Integer.MIN_VALUE, 0}) {
                List<byte[]> damaged = new ArrayList<>(frames);
                damaged.set(index, withLength(frames.get(index).clone(), length));
                String damage = "frame " + index + " with length " + length;
                assertThat(replay(damage, damaged).closed()).as(damage).isTrue();
            }
        }
    }

    @Test
    void shouldReleaseEverythingIfTheSocketClosesDuringAnyFrame() {
        for (int index = 0; index < frames.size(); index++) {
            List<byte[]> earlier = frames.subList(0, index);
            byte[] frame = frames.get(index);
            for (int length : new int[] {1, frame.length - 1, frame.length}) {
                replay("closed after " + length + " bytes of frame " + index, connection -> {
                    earlier.forEach(connection::send);
                    connection.deliver(Arrays.copyOf(frame, length));
                    connection.drop();
                });
            }
        }
    }

    @Test
    void shouldSurviveEveryFrameAtEveryOtherPosition() {
        for (int from = 0; from < frames.size(); from++) {
            for (int to = 0; to < frames.size(); to++) {
                List<byte[]> moved = new ArrayList<>(frames);
                moved.add(to, moved.remove(from));
                assertResponsive("frame " + from + " moved to " + to, moved);
            }
        }
    }

    @Test
    void shouldSurviveEveryFrameRepeatedOrOmitted() {
        for (int index = 0; index < frames.size(); index++) {
            List<byte[]> repeated = new ArrayList<>(frames);
            repeated.add(index, frames.get(index));
            assertResponsive("frame " + index + " repeated", repeated);
            List<byte[]> omitted = new ArrayList<>(frames);
            omitted.remove(index);
            assertResponsive("frame " + index + " omitted", omitted);
        }
    }

    /** Also sends the frames in one piece, so that they arrive while earlier requests are pending. */
    private void assertResponsive(String damage, List<byte[]> input) {
        ByteArrayOutputStream joined = new ByteArrayOutputStream();
        input.forEach(joined::writeBytes);
        for (List<byte[]> pieces : List.of(input, List.of(joined.toByteArray()))) {
            replay(damage + ", in " + pieces.size() + " pieces", connection -> {
                pieces.forEach(connection::send);
                if (!connection.isClosed()) {
                    connection.takeFrames();
                    connection.send(ping());
                    assertThat(connection.takeFrames()).as("the response to a ping").isNotEmpty();
                }
            });
        }
    }

    private static byte[] withLength(byte[] frame, int length) {
        return ByteBuffer.wrap(frame).putInt(length).array();
    }

    private Replay replay(String damage, List<byte[]> pieces) {
        return replay(damage, connection -> pieces.forEach(connection::send));
    }

    private Replay replay(String damage, Consumer<Connection> client) {
        try (InMemoryBroker broker = new InMemoryBroker(provider())) {
            Connection connection = broker.connect();
            if (preamble().length > 0) {
                connection.send(preamble());
            }
            client.accept(connection);
            List<Byte> types = connection.takeFrames().stream().map(frame -> frame[0]).toList();
            assertThat(!connection.isClosed() || types.stream().anyMatch(this::isError))
                    .as("an error precedes the close").isTrue();
            BrokerCounters counters = broker.counters();
            return new Replay(types, connection.isClosed(), counters.readyMessages(), counters.unsettledMessages());
        } catch (RuntimeException | AssertionError e) {
            throw new AssertionError(damage, e);
        }
    }
}
