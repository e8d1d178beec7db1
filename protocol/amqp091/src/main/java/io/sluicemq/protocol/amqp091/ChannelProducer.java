package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.common.connection.ParkingProducer;

/**
 * The producer that represents a channel in the broker. A client known to support channel.flow (spec §1.4.2.3) is
 * stopped per channel. The broker does not wait for flow-ok, because some clients never send it.
 */
@LoopOwned
final class ChannelProducer extends ParkingProducer {

    private final Amqp091Channel channel;
    private final Amqp091Connection connection;

    ChannelProducer(Amqp091Channel channel, Amqp091Connection connection) {
        super(connection, flowSupport(connection.peer()));
        this.channel = channel;
        this.connection = connection;
    }

    private static FlowSupport flowSupport(Amqp091ClientCapabilities peer) {
        if (!peer.supportsFlow()) {
            return FlowSupport.NONE;
        }
        return peer.qpidJms() ? FlowSupport.SIGNAL_WITH_TIMEOUT : FlowSupport.SIGNAL;
    }

    @Override
    public String description() {
        return "channel " + channel.number();
    }

    @Override
    public void onRejected(BrokerError error) {
        connection.recordRefusal(error);
        if (channel.isOpen()) {
            channel.fail(Amqp091ErrorMapper.of(error, MethodId.BASIC_PUBLISH));
        } else {
            connection.log().debug(
                    "Publish rejected after channel {} was closed: {}",
                    channel.number(),
                    Amqp091ErrorMapper.of(error, MethodId.BASIC_PUBLISH).text());
        }
    }

    /** RabbitMQ's clients expect the channel to stay open. */
    @Override
    public boolean reportsQueueOverflow() {
        return false;
    }

    @Override
    public boolean isOpen() {
        return channel.isOpen();
    }

    @Override
    protected void onFlowChanged(boolean active) {
        FrameEncoder.channelFlow(connection.out(), channel.number(), active);
    }

    @Override
    public boolean survivesRejection() {
        return true;
    }

    @Override
    protected void onParkedDrained() {
        channel.onParkedDrained();
    }
}
