package io.sluicemq.protocol.amqp091;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import java.util.concurrent.TimeUnit;

/**
 * Sends channel.flow (spec §1.4.2.3) to stop and resume a channel that is throttled or has too many parked publishes.
 * Each state change is sent once, and only while the channel is open. The broker does not wait for flow-ok, because
 * some clients never send it.
 *
 * <p>Qpid JMS fails a send that has been blocked for 60 s. To restart that timeout, the channel is periodically resumed
 * for one publish, as long as the connection is below its limit on parked bytes.
 */
@LoopOwned
final class ChannelFlow {

    /** Well below the Qpid JMS send timeout, to allow for pauses in the client. */
    private static final long LONGEST_STOP_NANOS = TimeUnit.SECONDS.toNanos(25);

    private final Channel channel;
    private final ConnectionSession connection;
    private boolean paced;
    private boolean crowded;
    private boolean stopped;
    private boolean stoppedForLong;
    private boolean letOn;
    private Loop.Timer limit;

    ChannelFlow(Channel channel, ConnectionSession connection) {
        this.channel = channel;
        this.connection = connection;
    }

    void paced(boolean hold) {
        paced = hold;
        update();
    }

    void crowded(boolean now) {
        crowded = now;
        if (!now) {
            letOn = false;
        }
        update();
    }

    void usedItsTurn() {
        letOn = false;
    }

    private void update() {
        if (!channel.open()) {
            return;
        }
        if (stoppedForLong && connection.parkedPublishes().mayGrow()) {
            letOn = crowded;
        }
        boolean stop = paced || crowded && !letOn;
        if (stop == stopped) {
            return;
        }
        stopped = stop;
        FrameEncoder.channelFlow(connection.out(), channel.number(), !stop);
        endLimit();
        if (stop && connection.peer().qpidJms()) {
            limit = connection.loop().schedule(LONGEST_STOP_NANOS, this::stoppedForLong);
        }
    }

    private void stoppedForLong() {
        stoppedForLong = true;
        update();
    }

    private void endLimit() {
        stoppedForLong = false;
        if (limit != null) {
            limit.cancel();
            limit = null;
        }
    }

    void channelCloses() {
        endLimit();
    }
}
