package io.sluicemq.protocol.common;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;

/** Adds a protocol to the server, which then detects it on every listener. */
public interface ProtocolProvider {

    /** Returns the format of the protocol's messages. Recovery needs it before the broker exists. */
    MessageFormat format();

    /** Creates the protocol. Called once per broker, before the listeners open. */
    Protocol create(ProtocolContext context);
}
