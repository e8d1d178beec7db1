package io.sluicemq.protocol.stomp;

/** A frame is malformed or cannot be executed. The message becomes the {@code message} header of an ERROR frame. */
final class StompException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    StompException(String message) {
        super(message, null, false, false);
    }

    static StompException unsupported(String feature) {
        return new StompException(feature + " is not supported");
    }
}
