package io.sluicemq.protocol.amqp091;

import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import io.sluicemq.protocol.common.connection.FramedBody;
import java.nio.ByteBuffer;

/** The body frames of a large message (spec §4.2.6), with up to {@code chunk} body bytes each. */
final class ChunkedBodyFrames extends FramedBody {

    private static final byte[] SUFFIX = {FrameFormat.END};

    private final short channel;

    ChunkedBodyFrames(int channel, int chunk) {
        super(chunk);
        this.channel = (short) channel;
    }

    @Override
    protected byte[] prefix(int size, boolean first, boolean last) {
        byte type = FrameFormat.BODY;
        return ByteBuffer.allocate(FrameFormat.PREFIX).put(type).putShort(channel).putInt(size).array();
    }

    @Override
    protected byte[] suffix(boolean last) {
        return SUFFIX;
    }
}
