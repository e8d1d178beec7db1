package io.sluicemq.protocol.amqp010;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp010.message.Amqp010MessageFormat;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.SignatureProtocol;
import java.util.List;

/** Registers AMQP 0-10, as spoken by the Apache Qpid clients. */
public final class Amqp010Provider implements ProtocolProvider {

    static final String NAME = "AMQP 0-10";
    static final String PROTOCOL_HEADER = "AMQP\1\1\0\12";

    @Override
    public MessageFormat format() {
        return Amqp010MessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        SessionNameRegistry names = new SessionNameRegistry(context.broker().homeLoop());
        return new SignatureProtocol(
                NAME, 0, List.of(PROTOCOL_HEADER), transport -> new Amqp010Connection(transport, context, names));
    }
}
