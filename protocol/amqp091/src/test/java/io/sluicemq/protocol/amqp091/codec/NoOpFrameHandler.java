package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;

/** A base class for handlers that override only some callbacks. */
class NoOpFrameHandler implements FrameHandler {

    @Override
    public void onConnectionMethod(int id, ConnectionMethod method) {}

    @Override
    public void onChannelMethod(int channel, int id, ChannelMethod method) {}

    @Override
    public void onPublish(
            int channel, ShortString exchange, ShortString routingKey, boolean mandatory, boolean immediate) {}

    @Override
    public void onAck(int channel, long deliveryTag, boolean multiple) {}

    @Override
    public void onNack(int channel, long deliveryTag, boolean multiple, boolean requeue) {}

    @Override
    public void onReject(int channel, long deliveryTag, boolean requeue) {}

    @Override
    public void onContentHeader(int channel, long bodySize, BasicProperties properties) {}

    @Override
    public void onContentBody(int channel, ByteBuf buffer, int index, int length) {}

    @Override
    public void onHeartbeat() {}
}
