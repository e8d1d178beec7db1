package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.Delivery;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.FrameWriter;
import io.sluicemq.protocol.amqp10.message.OutgoingMessage;

/**
 * Writes one outgoing delivery at a time, split into transfer frames of the peer's frame size (part 2, §2.6.14). A
 * delivery is in progress between its first and last frame.
 */
@LoopOwned
final class CurrentDelivery {

    private final ConsumerLink link;
    private final OutgoingMessage message = new OutgoingMessage();

    private boolean underWay;
    private boolean first;
    private boolean resumed;
    private int id;
    private long tag;
    /** Cached, because the delivery must not be accessed after the receiver settles it. */
    private boolean settled;
    private int windowBytes;
    private long position;
    private long sentBytes;

    CurrentDelivery(ConsumerLink link) {
        this.link = link;
    }

    boolean isUnderWay() {
        return underWay;
    }

    /** Returns whether the delivery in progress was first sent on the previous link. */
    boolean isResumed() {
        return underWay && resumed;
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

    /** Returns the encoded message size in bytes. Must not be called while a delivery is in progress. */
    long lengthOf(Delivery delivery) {
        long length = message.of(delivery, nowMillis()).length();
        message.clear();
        return length;
    }

    private long nowMillis() {
        return link.connection().loop().currentTimeMillis();
    }

    void begin(Delivery delivery, int deliveryId, long deliveryTag, boolean resumes, boolean sentSettled) {
        message.of(delivery, nowMillis());
        underWay = true;
        first = true;
        resumed = resumes;
        id = deliveryId;
        tag = deliveryTag;
        settled = sentSettled;
        windowBytes = delivery.windowBytes();
        position = 0;
    }

    /** Writes the next transfer frame and returns its payload size in bytes. */
    int writeFrame() {
        ConnectionSession connection = link.connection();
        long left = message.length() - position;
        int most = connection.peerFrameMax() - FrameWriter.TRANSFER_BYTES;
        int length = (int) Math.min(left, most);
        boolean more = length < left;
        ByteBuf out = connection.out();
        int start = FrameWriter.beginTransfer(
                out, link.session().channel(), link.handle(), id, tag, first, resumed, settled, more);
        message.write(position, length, out);
        FrameWriter.endTransfer(out, start);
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
        FrameWriter.abortTransfer(link.connection().out(), link.session().channel(), link.handle(), id);
    }

    void stop() {
        message.clear();
        underWay = false;
    }
}
