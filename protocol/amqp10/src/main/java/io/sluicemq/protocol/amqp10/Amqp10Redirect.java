package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.Loop;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.apache.qpid.protonj2.types.transport.Open;
import org.jspecify.annotations.Nullable;

/**
 * The protocol of a cluster node that does not serve clients. It authenticates an AMQP 1.0 client and redirects it to
 * the leader (part 2, §2.8.16). Other clients are disconnected without a response, so that they try their next address.
 */
public final class Amqp10Redirect implements Protocol {

    private final Amqp10Protocol handshake;
    private final Supplier<Optional<LinkUrl>> leader;

    public Amqp10Redirect(
            Loop home, Authenticator authenticator, Amqp10Options options, Supplier<Optional<LinkUrl>> leader) {
        this.leader = leader;
        this.handshake =
                new Amqp10Protocol(new UnavailableBroker(home), authenticator, options, (open, user, transport) -> {
                    throw redirect(open);
                });
    }

    private Amqp10Exception redirect(Open open) {
        Optional<LinkUrl> target = leader.get();
        if (target.isEmpty()) {
            return Amqp10Exception.connection(ConnectionError.CONNECTION_FORCED, "the cluster has no leader");
        }
        return to(target.get(), open.getHostname(), "the cluster leader is " + target.get());
    }

    private static Amqp10Exception to(LinkUrl target, @Nullable String hostname, String reason) {
        Map<Symbol, Object> info = describe(target);
        if (hostname != null) {
            info.put(Symbol.valueOf("hostname"), hostname); // selects the virtual host
        }
        return Amqp10Exception.connection(ConnectionError.REDIRECT, reason).with(info);
    }

    /** The fields that identify a server, in a redirect and in {@code failover-server-list}. */
    static Map<Symbol, Object> describe(LinkUrl server) {
        Map<Symbol, Object> fields = new LinkedHashMap<>();
        fields.put(Symbol.valueOf("network-host"), server.host());
        fields.put(Symbol.valueOf("port"), server.port());
        fields.put(Symbol.valueOf("scheme"), server.tls() ? "amqps" : "amqp");
        return fields;
    }

    @Override
    public String name() {
        return handshake.name();
    }

    @Override
    public Match match(ByteBuf firstBytes) {
        return handshake.match(firstBytes);
    }

    @Override
    public ProtocolEngine open(TransportConnection transport) {
        return handshake.open(transport);
    }

    private record UnavailableBroker(Loop homeLoop) implements Broker {

        @Override
        public void connect(SessionSpec spec, Loop loop, Callback<BrokerSession> callback) {
            callback.onFailure(new BrokerError.Unavailable("this node is not the leader"));
        }

        @Override
        public String brokerId() {
            throw new IllegalStateException("a redirected connection has no broker");
        }

        @Override
        public String sign(String text) {
            throw new IllegalStateException("a redirected connection has no broker");
        }
    }
}
