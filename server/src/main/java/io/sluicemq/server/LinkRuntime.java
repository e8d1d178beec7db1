package io.sluicemq.server;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.protocol.amqp10.Amqp10Provider;
import io.sluicemq.bridge.BrokerLinkEngine;
import io.sluicemq.bridge.LinkEnvironment;
import io.sluicemq.security.SaslClients;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.TcpConnector;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Connects the link engine to the network and owns the threads that it needs. Thread-safe. */
final class LinkRuntime {

    private final TcpConnector connector;
    private final SaslClients sasl = new SaslClients();
    private final BrokerLinkEngine engine;

    LinkRuntime(
            BrokerEngine broker, BrokerAdmin admin, Authenticator authenticator, NettyLoopGroup loops,
            ProtocolFactory protocols) {
        connector = new TcpConnector(loops, protocols.settings().handshakeTimeout());
        engine = new BrokerLinkEngine(new LinkEnvironment(
                broker, admin, authenticator, Amqp10Provider.options(protocols.settings()), loops.all(), connector,
                sasl,
                protocols.formats(), System.nanoTime()));
    }

    BrokerLinkEngine engine() {
        return engine;
    }

    /** Closes the outbound connections that remain after {@link BrokerLinkEngine#stop}. */
    CompletableFuture<Void> close(String reason, Duration timeout) {
        sasl.close();
        return connector.stop(reason, timeout);
    }
}
