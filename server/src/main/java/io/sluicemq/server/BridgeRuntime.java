package io.sluicemq.server;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.bridge.BridgeEngine;
import io.sluicemq.bridge.BridgeEnvironment;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.protocol.amqp10.Amqp10Provider;
import io.sluicemq.security.SaslClients;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.TcpConnector;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Connects the link engine to the network and owns the threads that it needs. Thread-safe. */
final class BridgeRuntime {

    private final TcpConnector connector;
    private final SaslClients sasl = new SaslClients();
    private final BridgeEngine engine;

    BridgeRuntime(
            BrokerEngine broker, BrokerAdmin admin, Authenticator authenticator, NettyLoopGroup loops,
            ProtocolFactory protocols) {
        connector = new TcpConnector(loops, protocols.settings().handshakeTimeout());
        engine = new BridgeEngine(new BridgeEnvironment(
                broker, admin, authenticator, Amqp10Provider.options(protocols.settings()), loops.all(), connector,
                sasl,
                protocols.formats(), System.nanoTime()));
    }

    BridgeEngine engine() {
        return engine;
    }

    /** Closes the outbound connections that remain after {@link BridgeEngine#stop}. */
    CompletableFuture<Void> close(String reason, Duration timeout) {
        sasl.close();
        return connector.stop(reason, timeout);
    }
}
