package io.sluicemq.api.transport;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;

/** A wire protocol that the broker accepts. May be called from any event loop. */
public interface Protocol {

    /** The result of protocol detection. */
    enum Match {
        YES,
        NO,
        NEED_MORE;

        /** Compares a connection's first bytes with a signature that has one character per byte. */
        public static Match of(ByteBuf firstBytes, String signature) {
            int length = Math.min(firstBytes.readableBytes(), signature.length());
            if (!signature.startsWith(firstBytes.toString(firstBytes.readerIndex(), length, ISO_8859_1))) {
                return NO;
            }
            return length == signature.length() ? YES : NEED_MORE;
        }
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

    /** Returns the protocol header to send to a peer whose own header was not recognized; empty for none. */
    default byte[] protocolHeader() {
        return new byte[0];
    }
}
