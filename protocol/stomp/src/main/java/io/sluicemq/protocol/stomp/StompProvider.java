package io.sluicemq.protocol.stomp;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.SignatureProtocol;
import java.util.List;

/** Registers STOMP. */
public record StompProvider(StompOptions options) implements ProtocolProvider {

    static final String NAME = "STOMP";

    @Override
    public MessageFormat format() {
        return StompMessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return new SignatureProtocol(NAME, 0, List.of("CONNECT\n", "CONNECT\r\n", "STOMP\n", "STOMP\r\n"), true,
                transport -> new StompConnection(transport, context, options));
    }
}
