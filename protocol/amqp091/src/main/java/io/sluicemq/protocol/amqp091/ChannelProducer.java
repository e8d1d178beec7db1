package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.MethodId;

/**
 * The producer that represents a channel in the broker. Outlives the channel while it has parked publishes.
 *
 * <p>A client known to support channel.flow is throttled and blocked per channel. Other clients are throttled by
 * pausing reads, but only if that delays nothing else: no other channel, consumer or acknowledgement.
 * {@link ParkedPublishLimiter} handles clients that keep publishing to a full address.
 */
@LoopOwned
final class ChannelProducer extends Producer {

    /** Below these thresholds the channel is not stopped, so a briefly full address goes unnoticed. */
    static final long BLOCK_THRESHOLD_BYTES = 64 * 1024;

    static final int BLOCK_THRESHOLD_MESSAGES = 256;

    private final Amqp091Channel channel;
    private final Amqp091Connection connection;
    private final ChannelFlowController flow;
    private long countedBytes;
    private int countedMessages;
    private boolean blocked;
    private boolean reading = true;

    ChannelProducer(Amqp091Channel channel, Amqp091Connection connection) {
        super(connection.loop());
        this.channel = channel;
        this.connection = connection;
        this.flow = new ChannelFlowController(channel, connection);
    }

    Amqp091Channel channel() {
        return channel;
    }

    @Override
    public String description() {
        return "channel " + channel.number();
    }

    // ---- full addresses

    @Override
    protected void onParkedChanged() {
        long bytes = parkedBytes() - countedBytes;
        int messages = parkedMessages() - countedMessages;
        countedBytes += bytes;
        countedMessages += messages;
        if (messages > 0) {
            flow.onPublishParked();
        }
        connection.parkedPublishes().onParkedChanged(this, bytes, messages);
    }

    /** @param nearLimit whether the connection as a whole is close to its limit on parked bytes */
    void updateFlow(boolean nearLimit) {
        boolean over =
                nearLimit || parkedBytes() >= BLOCK_THRESHOLD_BYTES || parkedMessages() >= BLOCK_THRESHOLD_MESSAGES;
        blocked = parkedMessages() > 0 && (blocked || over);
        if (connection.peer().supportsFlow()) {
            flow.setBlocked(blocked);
        }
    }

    @Override
    public void onRejected(BrokerError error) {
        if (channel.isOpen()) {
            channel.fail(Amqp091ErrorMapper.of(error, MethodId.BASIC_PUBLISH));
        } else {
            connection.log().debug(
                    "Publish rejected after channel {} was closed: {}",
                    channel.number(),
                    Amqp091ErrorMapper.of(error, MethodId.BASIC_PUBLISH).text());
        }
    }

    // ---- throttling

    @Override
    protected void onThrottleChanged(boolean throttle) {
        if (connection.peer().supportsFlow()) {
            flow.setThrottled(throttle);
        } else if (throttle && channel.isOpen() && connection.onlyPublishes(channel)) {
            reading = false;
            connection.pausePublisher();
        }
        if (!throttle && !reading) {
            reading = true;
            connection.resumePublisher();
        }
    }

    void onChannelClosing() {
        flow.onChannelClosing();
    }
}
