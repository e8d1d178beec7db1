package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;

/**
 * Receives decoded frames in order, on the thread that calls {@link FrameDecoder#decode}.
 *
 * <p>The decoder has validated the frame layout, the use of channel 0 and the content class. The handler must check
 * that the channel is open and that the frame is in sequence (publish, header, then exactly the declared body), and
 * report {@link ReplyCode#UNEXPECTED_FRAME} otherwise. Exceptions propagate to the decoder's caller.
 */
public interface FrameHandler {

    /** A method of class connection, on channel 0. {@code id} is its {@link MethodId}. */
    void onConnectionMethod(int id, ConnectionMethod method);

    /** Precedes {@link #onConnectionMethod} with the method's whole frame, which is {@code in[start, end)}. */
    default void onConnectionFrame(int method, ByteBuf in, int start, int end) {}

    /** Any channel method without a dedicated callback. {@code id} is its {@link MethodId}. */
    void onChannelMethod(int channel, int id, ChannelMethod method);

    /**
     * Handles basic.publish. The strings may be retained; an empty exchange name means the default exchange.
     *
     * @param mandatory whether to return the message if it is unroutable
     * @param immediate a flag that RabbitMQ rejects with {@link ReplyCode#NOT_IMPLEMENTED}
     */
    void onPublish(int channel, ShortString exchange, ShortString routingKey, boolean mandatory, boolean immediate);

    /** basic.ack; tag 0 with {@code multiple} means all. Tags are unsigned 64 bit. */
    void onAck(int channel, long deliveryTag, boolean multiple);

    /** basic.nack (RabbitMQ extension). */
    void onNack(int channel, long deliveryTag, boolean multiple, boolean requeue);

    void onReject(int channel, long deliveryTag, boolean requeue);

    /**
     * Handles a content header.
     *
     * @param bodySize the non-negative body size in bytes; if 0, no body frame follows
     * @param properties may be retained; consecutive identical headers can share an instance
     */
    void onContentHeader(int channel, long bodySize, BasicProperties properties);

    /**
     * Handles a body frame, which may be empty. The bytes are valid only during the call, unless copied or retained
     * with {@link ByteBuf#retainedSlice(int, int)}. The buffer's indexes must not be changed.
     */
    void onContentBody(int channel, ByteBuf buffer, int index, int length);

    /** Handles a heartbeat. The decoder's caller must treat all other input as activity too. */
    void onHeartbeat();
}
