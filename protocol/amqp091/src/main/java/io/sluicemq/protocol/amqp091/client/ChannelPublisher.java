package io.sluicemq.protocol.amqp091.client;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.message.BodyReader;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.ClientFrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import io.sluicemq.protocol.common.connection.OutputScheduler;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the messages of one channel while the socket is writable. The frames of a large body alternate with those of
 * other channels.
 *
 * <p>Invariant: a message that has begun is completed, also if the channel closes, because no method may interrupt it
 * (spec §4.2.6).
 */
@LoopOwned
final class ChannelPublisher implements OutputScheduler.Source {

    private final Amqp091Client client;
    private final ClientChannel channel;
    private final UnconfirmedPublishes unconfirmed;
    private @Nullable Publication current;
    private int bodyBytes;
    private int position;
    private boolean begun;
    private boolean scheduled;

    ChannelPublisher(Amqp091Client client, ClientChannel channel, UnconfirmedPublishes unconfirmed) {
        this.client = client;
        this.channel = channel;
        this.unconfirmed = unconfirmed;
    }

    boolean isWithinMessage() {
        return begun;
    }

    void resume() {
        if (!scheduled) {
            scheduled = true;
            client.output().add(this);
        }
    }

    @Override
    public boolean sendSlice() {
        for (int written = 0; written < OutputScheduler.SLICE_BYTES && client.output().isWritable();) {
            int bytes = next() instanceof Publication publication ? write(publication) : 0;
            if (bytes == 0) {
                scheduled = false;
                return false;
            }
            written += bytes;
        }
        return true;
    }

    private @Nullable Publication next() {
        if (!begun && !channel.mayPublish()) {
            client.endLargeBody(this); // a stopped channel must not keep the others waiting
            return null;
        }
        if (current == null && channel.nextMessage() instanceof Publication next) {
            current = next;
            bodyBytes = next.body() instanceof BodyReader reader ? reader.remaining() : next.message().body().length;
            position = 0;
        }
        return current == null || (ClientChannel.isLarge(bodyBytes) && !client.beginLargeBody(this)) ? null : current;
    }

    /** Writes one frame of a large body, or a whole other one. Returns 0 if the next bytes are being read. */
    private int write(Publication publication) {
        int written = 0;
        do {
            // The header waits for the first piece, so that an unreadable body usually ends only its channel.
            ByteBuffer piece = read(publication);
            if (piece == null) {
                return written;
            }
            ByteBuf out = client.out();
            int start = out.writerIndex();
            if (!begun) {
                begun = true;
                WireMessage message = publication.message();
                ClientFrameEncoder.basicPublish(out, channel.number(), message.exchange(), message.routingKey());
                FrameEncoder.contentHeader(out, channel.number(), bodyBytes, message.properties());
            }
            if (piece.hasRemaining()) {
                position += piece.remaining();
                FrameEncoder.bodyFrameStart(out, channel.number(), piece.remaining());
                out.writeBytes(piece).writeByte(FrameFormat.END);
            }
            written += out.writerIndex() - start;
        } while (position < bodyBytes && !ClientChannel.isLarge(bodyBytes));
        if (position == bodyBytes) {
            unconfirmed.add(publication, bodyBytes);
            release();
            channel.onMessageWritten();
        }
        return written;
    }

    private @Nullable ByteBuffer read(Publication publication) {
        int max = Math.min(OutputScheduler.SLICE_BYTES, client.frameMax() - FrameFormat.OVERHEAD);
        return publication.body() instanceof BodyReader reader && bodyBytes > 0
                ? reader.readToCopy(max)
                : ByteBuffer.wrap(publication.message().body(), position, Math.min(max, bodyBytes - position));
    }

    /** Drops the current message, whether or not it has been written. */
    void release() {
        if (current instanceof Publication publication) {
            current = null;
            begun = false;
            publication.onReleased().run();
            client.endLargeBody(this);
        }
    }
}
