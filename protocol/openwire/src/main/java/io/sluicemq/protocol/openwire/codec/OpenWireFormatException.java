package io.sluicemq.protocol.openwire.codec;

/** The bytes are not valid OpenWire, or exceed a decoding limit. */
public final class OpenWireFormatException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public OpenWireFormatException(String message) {
        super(message, null, false, false);
    }
}
