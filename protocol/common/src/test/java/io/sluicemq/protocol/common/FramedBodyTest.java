package io.sluicemq.protocol.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.common.connection.FramedBody;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FramedBodyTest {

    private static final Body.Data SHORT = new Body.Data(new byte[] {1, 2, 3});

    private final MinimalConnection client = MinimalConnection.connect(0);

    private static final class Frames extends FramedBody {
        Frames(int frameBytes) {
            super(frameBytes);
        }

        @Override
        protected byte[] prefix(int size, boolean first, boolean last) {
            return ByteBuffer.allocate(5).putInt(size).put((byte) ((first ? 1 : 0) + (last ? 2 : 0))).array();
        }

        @Override
        protected byte[] suffix(boolean last) {
            return new byte[] {(byte) (last ? '.' : ',')};
        }

        byte[] encode(byte[] body, int frameBytes) {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            for (int at = 0, size; at < body.length; at += size) {
                size = Math.min(frameBytes, body.length - at);
                out.writeBytes(prefix(size, at == 0, at + size == body.length));
                out.write(body, at, size);
                out.writeBytes(suffix(at + size == body.length));
            }
            return out.toByteArray();
        }
    }

    private ChunkedBody store(byte[] bytes) {
        return client.result(done -> {
            BodyWriter writer = client.session().bodies().openWriter(new BodyWriter.Listener() {
                @Override
                public void onWritable() {}

                @Override
                public void onFailed(BrokerError error) {
                    done.onFailure(error);
                }
            });
            writer.write(ByteBuffer.wrap(bytes));
            writer.finish(done);
        });
    }

    private void drainSocket() {
        client.wire.writable = true;
        client.run(client::flushed);
    }

    @ParameterizedTest
    @CsvSource({"1, 1", "1000, 7", "300000, 4088", "300000, 100000", "300000, 131064", "300000, 2147483647"})
    void shouldFrameHeapAndChunkedBodiesAlikeAndKeepLaterOutputBehindThem(int length, int frameBytes) {
        byte[] body = new byte[length];
        new SplittableRandom(length).nextBytes(body);
        ChunkedBody chunks = store(body);
        Frames frames = new Frames(frameBytes);
        client.wire.writable = false;
        client.run(() -> {
            client.out().writeByte('a');
            client.write(frames, null, new Body.Data(body));
            client.out().writeByte('b');
            client.write(frames, chunks, SHORT);
            client.out().writeByte('c');
            chunks.release();
        });
        assertThat(client.wire.writtenBytes()).containsExactly('a');
        assertThat(client.wire.paused).as("a second body pauses reading").isTrue();

        drainSocket();

        byte[] one = frames.encode(body, frameBytes);
        ByteBuffer expected = ByteBuffer.allocate(2 * one.length + 2).put(one).put((byte) 'b').put(one).put((byte) 'c');
        assertThat(client.wire.writtenBytes()).isEqualTo(expected.array());
        drainSocket();
        assertThat(client.wire.paused).isFalse();
    }

    @Test
    void shouldCloseAfterTheBody() {
        client.wire.writable = false;
        client.run(() -> {
            client.write(new Frames(3), null, SHORT);
            client.onPeerClose();
        });
        assertThat(client.wire.closed).isFalse();
        drainSocket();
        assertThat(client.wire.writtenBytes()).endsWith(1, 2, 3, '.', 'c');
        assertThat(client.wire.closed).isTrue();
    }

    @Test
    void shouldTimeOutACloseBehindAnUnreadBody() {
        client.wire.writable = false;
        client.run(() -> {
            client.write(new Frames(3), null, SHORT);
            client.close();
        });
        client.loop.loops().advance(TimeUnit.SECONDS.toNanos(11));
        assertThat(client.wire.aborted).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"false", "true"})
    void shouldPauseEarlyIfHeldFramesFindNoMemory(boolean exhausted) {
        client.wire.writable = false;
        client.run(() -> {
            client.session().connectionMemory().adjust(exhausted ? Long.MAX_VALUE / 2 : 0);
            client.write(new Frames(3), null, SHORT);
            client.out().writeZero(10_000);
            client.out().writeByte(0);
        });
        assertThat(client.wire.paused).isEqualTo(exhausted);

        drainSocket();
        assertThat(client.wire.writtenBytes()).hasSizeGreaterThan(10_000);
        drainSocket();
        assertThat(client.wire.paused).isFalse();
    }
}
