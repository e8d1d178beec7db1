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
 * {@link ParkedPublishes} handles clients that keep publishing to a full address.
 */
@LoopOwned
final class ChannelProducer extends Producer {

    /** Below these thresholds the channel is not stopped, so a briefly full address goes unnoticed. */
    static final long CROWDED_BYTES = 64 * 1024;

    static final int CROWDED_MESSAGES = 256;

    private final Channel channel;
    private final ConnectionSession connection;
    private final ChannelFlow flow;
    private long countedBytes;
    private int countedMessages;
    private boolean crowded;
    private boolean reading = true;

    ChannelProducer(Channel channel, ConnectionSession connection) {
        super(connection.loop());
        this.channel = channel;
        this.connection = connection;
        this.flow = new ChannelFlow(channel, connection);
    }

    Channel channel() {
        return channel;
    }

    @Override
    public String description() {
        return "channel " + channel.number();
    }

    // ---- full addresses

    @Override
    protected void parkedChanged() {
        long bytes = parkedBytes() - countedBytes;
        int messages = parkedMessages() - countedMessages;
        countedBytes += bytes;
        countedMessages += messages;
        if (messages > 0) {
            flow.usedItsTurn();
        }
        connection.parkedPublishes().changed(this, bytes, messages);
    }

    /** @param tight whether the connection as a whole is close to its limit on parked bytes */
    void signal(boolean tight) {
        boolean much = tight || parkedBytes() >= CROWDED_BYTES || parkedMessages() >= CROWDED_MESSAGES;
        crowded = parkedMessages() > 0 && (crowded || much);
        if (connection.peer().obeysFlow()) {
            flow.crowded(crowded);
        }
    }

    @Override
    public void refused(BrokerError error) {
        if (channel.open()) {
            channel.fail(BrokerFaults.of(error, MethodId.BASIC_PUBLISH));
        } else {
            connection.log().debug(
                    "Publish rejected after channel {} was closed: {}",
                    channel.number(),
                    BrokerFaults.of(error, MethodId.BASIC_PUBLISH).text());
        }
    }

    // ---- throttling

    @Override
    protected void paced(boolean hold) {
        if (connection.peer().obeysFlow()) {
            flow.paced(hold);
        } else if (hold && channel.open() && connection.onlyPublishes(channel)) {
            reading = false;
            connection.pausePublisher();
        }
        if (!hold && !reading) {
            reading = true;
            connection.resumePublisher();
        }
    }

    void channelCloses() {
        flow.channelCloses();
    }
}
