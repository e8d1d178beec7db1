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
final class ChannelFlowController {

    /** Well below the Qpid JMS send timeout, to allow for pauses in the client. */
    private static final long MAX_STOP_NANOS = TimeUnit.SECONDS.toNanos(25);

    private final Amqp091Channel channel;
    private final Amqp091Connection connection;
    private boolean throttled;
    private boolean blocked;
    private boolean stopped;
    private boolean stopTimedOut;
    private boolean allowOnePublish;
    private Loop.Timer stopTimer;

    ChannelFlowController(Amqp091Channel channel, Amqp091Connection connection) {
        this.channel = channel;
        this.connection = connection;
    }

    void setThrottled(boolean value) {
        throttled = value;
        update();
    }

    void setBlocked(boolean value) {
        blocked = value;
        if (!value) {
            allowOnePublish = false;
        }
        update();
    }

    void onPublishParked() {
        allowOnePublish = false;
    }

    private void update() {
        if (!channel.isOpen()) {
            return;
        }
        if (stopTimedOut && connection.parkedPublishes().hasCapacity()) {
            allowOnePublish = blocked;
        }
        boolean stop = throttled || blocked && !allowOnePublish;
        if (stop == stopped) {
            return;
        }
        stopped = stop;
        FrameEncoder.channelFlow(connection.out(), channel.number(), !stop);
        cancelStopTimer();
        if (stop && connection.peer().qpidJms()) {
            stopTimer = connection.loop().schedule(MAX_STOP_NANOS, this::onStopTimeout);
        }
    }

    private void onStopTimeout() {
        stopTimedOut = true;
        update();
    }

    private void cancelStopTimer() {
        stopTimedOut = false;
        if (stopTimer != null) {
            stopTimer.cancel();
            stopTimer = null;
        }
    }

    void onChannelClosing() {
        cancelStopTimer();
    }
}
