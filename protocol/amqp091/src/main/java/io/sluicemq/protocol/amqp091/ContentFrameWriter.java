package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import io.sluicemq.protocol.common.connection.FramedBody;

/** Writes the content header and body frames that follow basic.deliver, basic.get-ok or basic.return. */
final class ContentFrameWriter {

    private ContentFrameWriter() {}

    static void write(Amqp091Connection connection, int channel, byte[] properties, byte[] body) {
        write(connection, channel, properties, body, 0, body.length);
    }

    /** Writes a header frame and the frames for {@code body[from, from + bodyLength)}. */
    static void write(
            Amqp091Connection connection, int channel, byte[] properties, byte[] body, int from, int bodyLength) {
        int chunk = Math.min(connection.frameMax() - FrameFormat.OVERHEAD, Math.max(1, bodyLength));
        boolean chunked = bodyLength >= FramedBody.MIN_BYTES;
        ByteBuf out = connection.out();
        out.ensureWritable(FrameEncoder.contentHeaderLength(properties) + (chunked ? 0 : FrameFormat.OVERHEAD + chunk));
        FrameEncoder.contentHeader(out, channel, bodyLength, properties);
        if (chunked) {
            connection.write(new ChunkedBodyFrames(channel, body, from, bodyLength, chunk));
            return;
        }
        for (int at = 0; at < bodyLength; at += chunk) {
            int length = Math.min(chunk, bodyLength - at);
            FrameEncoder.bodyFrameStart(out, channel, length);
            out.writeBytes(body, from + at, length);
            out.writeByte(FrameFormat.END);
            if (bodyLength > chunk) {
                out = connection.out();
            }
        }
    }
}
