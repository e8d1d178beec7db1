package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.Broker;
import io.sluicemq.api.Protocol;
import io.sluicemq.api.ProtocolEngine;
import io.sluicemq.api.TransportConnection;
import io.sluicemq.base.LogRateLimiter;
import java.util.concurrent.TimeUnit;

/** The AMQP 1.0 entry point. Callable from any event loop; shared state is in the {@link ResumableLinkRegistry}. */
public final class Amqp10Protocol implements Protocol {

    public static final String NAME = "AMQP 1.0";

    private final Broker broker;
    private final Authenticator authenticator;
    private final Amqp10Options options;
    private final ResumableLinkRegistry links;
    /** Rate-limits log lines caused by peers that have not completed the handshake. */
    private final LogRateLimiter handshakeLogLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);

    public Amqp10Protocol(Broker broker, Authenticator authenticator, Amqp10Options options) {
        this(broker, authenticator, options, new ResumableLinkRegistry(broker));
    }

    Amqp10Protocol(Broker broker, Authenticator authenticator, Amqp10Options options, ResumableLinkRegistry links) {
        this.broker = broker;
        this.authenticator = authenticator;
        this.options = options;
        this.links = links;
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public Match match(ByteBuf firstBytes) {
        return switch (Amqp10ProtocolHeader.peek(firstBytes)) {
            case SASL, AMQP, TLS -> Match.YES;
            case NEED_MORE -> Match.NEED_MORE;
            case OTHER -> Match.NO;
        };
    }

    @Override
    public ProtocolEngine open(TransportConnection transport) {
        return new Amqp10Connection(transport, broker, authenticator, options, links, handshakeLogLimiter);
    }

    @Override
    public byte[] protocolHeader() {
        return Amqp10ProtocolHeader.SASL_BYTES.clone();
    }
}
