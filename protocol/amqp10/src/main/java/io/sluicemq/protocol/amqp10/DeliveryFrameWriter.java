package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameWriter;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageEncoder;
import io.sluicemq.protocol.common.connection.OutgoingBody;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Writes one outgoing delivery at a time, split into transfer frames of the peer's frame size (part 2, §2.6.14). A
 * delivery is in progress between its first and last frame.
 */
@LoopOwned
final class DeliveryFrameWriter {

    /** The result of {@link #writeFrame} while the next chunk is being read. */
    static final int READING = -1;

    private static final Body.Data NO_DATA = new Body.Data(new byte[0]);

    private final ConsumerLink link;
    private final Amqp10MessageEncoder message = new Amqp10MessageEncoder();

    /** The body of the delivery in progress, if it is in chunks. */
    private @Nullable OutgoingBody chunks;

    private OutputHold hold = OutputHold.NONE;
    private boolean inProgress;
    private boolean first;
    private int id;
    private long tag;
    /** Cached, because the delivery must not be accessed after the receiver settles it. */
    private boolean settled;
    private int windowBytes;
    private long position;
    private long sentBytes;

    DeliveryFrameWriter(ConsumerLink link) {
        this.link = link;
    }

    boolean isInProgress() {
        return inProgress;
    }

    /** Returns whether the delivery is sent pre-settled. */
    boolean isSettled() {
        return settled;
    }

    int id() {
        return id;
    }

    /** Returns the delivery's share of the consumer window. */
    int windowBytes() {
        return windowBytes;
    }

    /** Returns the total payload bytes written on this link. */
    long sentBytes() {
        return sentBytes;
    }

    void begin(Delivery delivery, int deliveryId, long deliveryTag, boolean sentSettled) {
        link.encode(delivery, message);
        hold = link.connection().session().holdOutput(message.largestArray());
        if (message.chunks() != null) {
            chunks = new OutgoingBody(link.connection(), message.chunks(), NO_DATA, link::sendIfPossible, link::fail);
        }
        inProgress = true;
        first = true;
        id = deliveryId;
        tag = deliveryTag;
        settled = sentSettled;
        windowBytes = delivery.windowBytes();
        position = 0;
    }

    /** Writes the next transfer frame and returns its payload size in bytes, or {@link #READING}. */
    int writeFrame() {
        Amqp10Connection connection = link.connection();
        long remaining = message.length() - position;
        int max = connection.peerFrameMax() - Amqp10FrameWriter.TRANSFER_BYTES;
        int length = (int) Math.min(message.heapLength() - position,
                Math.min(max, connection.transport().outputWindowBytes()));
        ByteBuffer part = null;
        if (chunks != null && length <= 0) {
            part = chunks.next(max);
            if (part == null) {
                return READING;
            }
            length = part.remaining();
        }
        boolean more = length < remaining;
        ByteBuf out = connection.out();
        int start = Amqp10FrameWriter.beginTransfer(
                out, link.session().channel(), link.handle(), id, tag, first, settled, more);
        if (part == null) {
            message.write(position, length, out);
        } else {
            out.writeBytes(part);
        }
        Amqp10FrameWriter.endTransfer(out, start);
        link.session().frameSent();
        first = false;
        position += length;
        sentBytes += length;
        if (!more) {
            stop();
        }
        return length;
    }

    /** Aborts the partly sent delivery (§2.7.5). */
    void abort() {
        Amqp10FrameWriter.abortTransfer(link.connection().out(), link.session().channel(), link.handle(), id);
    }

    void stop() {
        message.clear();
        if (chunks != null) {
            chunks.close();
            chunks = null;
        }
        inProgress = false;
        OutputHold released = hold;
        hold = OutputHold.NONE;
        released.release();
    }
}
