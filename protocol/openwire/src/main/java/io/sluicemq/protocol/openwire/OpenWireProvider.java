package io.sluicemq.protocol.openwire;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.SignatureProtocol;
import io.sluicemq.protocol.openwire.codec.OpenWireFrames;
import io.sluicemq.protocol.openwire.codec.OpenWireType;
import io.sluicemq.protocol.openwire.message.OpenWireMessageFormat;
import java.util.List;

/** Registers OpenWire, as spoken by the ActiveMQ Classic clients. */
public final class OpenWireProvider implements ProtocolProvider {
    static final String NAME = "OpenWire";

    @Override
    public MessageFormat format() {
        return OpenWireMessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        FailoverRegistry registry = new FailoverRegistry(context.broker().homeLoop());
        return new SignatureProtocol(
                NAME,
                Integer.BYTES,
                List.of((char) OpenWireType.WIRE_FORMAT_INFO + OpenWireFrames.MAGIC),
                transport -> new OpenWireEngine(transport, context, registry));
    }
}
