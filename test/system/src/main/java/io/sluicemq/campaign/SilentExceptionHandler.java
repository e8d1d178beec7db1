package io.sluicemq.campaign;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Consumer;
import com.rabbitmq.client.TopologyRecoveryException;
import com.rabbitmq.client.impl.ForgivingExceptionHandler;

/** Suppresses client logging, for clients that abort their own connections on purpose. */
public final class SilentExceptionHandler extends ForgivingExceptionHandler {

    @Override
    public void handleUnexpectedConnectionDriverException(Connection connection, Throwable cause) {
        // reported by the connection's shutdown listener
    }

    @Override
    public void handleConsumerException(
            Channel channel, Throwable cause, Consumer consumer, String tag, String method) {
        // these consumers fail only when their channel is closed
    }

    @Override
    public void handleTopologyRecoveryException(Connection connection, Channel channel,
            TopologyRecoveryException cause) {
        // automatic recovery is disabled
    }

    @Override
    protected void log(String message, Throwable cause) {
        // see above
    }
}
