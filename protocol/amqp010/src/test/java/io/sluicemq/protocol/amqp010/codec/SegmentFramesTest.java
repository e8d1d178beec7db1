package io.sluicemq.protocol.amqp010.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class SegmentFramesTest {

    @Test
    void shouldSplitAnIncompleteBodyFrameIntoValidFrames() {
        byte[] body = new byte[5000];
        new SplittableRandom(1).nextBytes(body);
        ByteBuf wire = Unpooled.buffer();
        new SegmentFrames(7, SegmentFrames.MAX_FRAME_MAX).write(wire, SegmentFrames.BODY, SegmentFrames.LAST_SEGMENT,
                body);
        ByteBuf received = Unpooled.buffer();
        List<Integer> flags = new ArrayList<>();
        Consumer<SegmentFrames.Frame> handler = frame -> {
            assertThat(frame.channel()).isEqualTo(7);
            flags.add(frame.flags() - SegmentFrames.LAST_SEGMENT);
            received.writeBytes(frame.in(), frame.index(), frame.length());
        };

        ByteBuf in = Unpooled.buffer();
        while (wire.isReadable()) {
            in.writeBytes(wire, Math.min(2000, wire.readableBytes()));
            if (SegmentFrames.read(in, SegmentFrames.MAX_FRAME_MAX) instanceof SegmentFrames.Frame frame) {
                handler.accept(frame);
            }
            SegmentFrames.splitBodyFrame(in, handler);
            assertThat(in.readableBytes()).isLessThanOrEqualTo(SegmentFrames.HEADER_BYTES);
        }

        assertThat(flags).containsExactly(SegmentFrames.FIRST_FRAME, 0, SegmentFrames.LAST_FRAME);
        assertThat(ByteBufUtil.getBytes(received)).isEqualTo(body);
    }
}
