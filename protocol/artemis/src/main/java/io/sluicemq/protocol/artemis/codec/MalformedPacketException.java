package io.sluicemq.protocol.artemis.codec;

/** Input that violates the Core encoding. */
public final class MalformedPacketException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public MalformedPacketException(String message) {
        super(message, null, false, false);
    }
}
