package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import io.sluicemq.protocol.common.connection.FramedBody;
import org.jspecify.annotations.Nullable;

/** Writes the content header and body frames that follow basic.deliver, basic.get-ok or basic.return. */
final class ContentFrameWriter {

    private ContentFrameWriter() {}

    /** Writes the body of an AMQP 0-9-1 message. */
    static void write(Amqp091Connection connection, int channel, byte[] properties, Message message, boolean consumed) {
        byte[] body = message.bodyPrefix();
        write(connection, channel, properties, message.chunks(), body, 0, message.bodyBytes(), consumed);
    }

    /**
     * Writes a header frame and the frames for the chunks or else {@code body[from, from + bodyLength)}.
     *
     * @param consumed whether the content follows a basic.deliver
     */
    static void write(
            Amqp091Connection connection, int channel, byte[] properties, @Nullable ChunkedBody chunks, byte[] body,
            int from, int bodyLength, boolean consumed) {
        int chunk = Math.min(connection.frameMax() - FrameFormat.OVERHEAD, Math.max(1, bodyLength));
        boolean chunked = chunks != null || bodyLength >= FramedBody.MIN_BYTES
                || (consumed && connection.exceedsWindow(bodyLength));
        ByteBuf out = connection.out();
        out.ensureWritable(FrameEncoder.contentHeaderLength(properties) + (chunked ? 0 : FrameFormat.OVERHEAD + chunk));
        FrameEncoder.contentHeader(out, channel, bodyLength, properties);
        if (chunked) {
            connection.write(new ChunkedBodyFrames(channel, chunk), chunks, new Body.Data(body, from, bodyLength));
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
