package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.protocol.amqp091.codec.ProtocolHeader;
import java.util.concurrent.TimeUnit;

/** AMQP 0-9-1 with RabbitMQ's and Qpid's extensions, 0-9 and 0-8. May be called from any event loop. */
public final class Amqp091Protocol implements Protocol {

    /** The protocol name used in the management API and in logs. */
    public static final String NAME = "AMQP 0-9-1";

    private final Broker broker;
    private final Authenticator authenticator;
    private final Amqp091Options options;
    /** Limits logging caused by clients that have not opened a virtual host. */
    private final LogRateLimiter preLoginLogLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);

    public Amqp091Protocol(Broker broker, Authenticator authenticator, Amqp091Options options) {
        this.broker = broker;
        this.authenticator = authenticator;
        this.options = options;
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public Match match(ByteBuf firstBytes) {
        return switch (ProtocolHeader.examine(firstBytes)) {
            case SUPPORTED -> Match.YES;
            case NEED_MORE -> Match.NEED_MORE;
            case OTHER_VERSION, NOT_AMQP -> Match.NO;
        };
    }

    @Override
    public ProtocolEngine open(TransportConnection transport) {
        return new Amqp091Connection(transport, broker, authenticator, options, preLoginLogLimiter);
    }

    @Override
    public byte[] protocolHeader() {
        return new byte[] {'A', 'M', 'Q', 'P', 0, 0, 9, 1};
    }
}
