package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.base.LoopOwned;

/** A channel or session of a {@link ProtocolConnection}. */
@LoopOwned
public interface ProtocolChannel {

    ConnectionDetails.Channel details();

    /** Returns whether the client may send acknowledgements on this channel. */
    boolean consumes();

    /** Returns the number of producers that the client can use on this channel. */
    default int producerCount() {
        return 1;
    }

    /** Continues the work that an alarm, a yield or unread output has deferred. */
    void resume();

    /**
     * Stops processing and delivering without writing anything, because the connection is closing.
     *
     * @return false if the channel is already releasing its resources
     */
    boolean stop();

    /**
     * Cancels the consumers and requeues their deliveries. The channel calls
     * {@link ProtocolConnection#onChannelReleased} once that has completed.
     */
    void release();
}
