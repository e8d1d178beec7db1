package io.sluicemq.api.transport;

import io.netty.buffer.ByteBuf;

/** A wire protocol that the broker accepts. May be called from any event loop. */
public interface Protocol {

    /** The result of protocol detection. */
    enum Match {
        YES,
        NO,
        NEED_MORE
    }

    String name();

    /** Tests whether a connection's first bytes belong to this protocol, without consuming them. */
    Match match(ByteBuf firstBytes);

    /** Creates the engine for a connection. The first bytes are then passed to {@link ProtocolEngine#input}. */
    ProtocolEngine open(TransportConnection transport);

    /**
     * Returns whether frames are usually text, and end with a zero byte. The engine then calls
     * {@link TransportConnection#out} once for each frame, which a WebSocket sends as one message.
     */
    default boolean hasTextFrames() {
        return false;
    }

    /** Returns the protocol header to send to a peer whose own header was not recognized. */
    byte[] protocolHeader();
}
