package io.sluicemq.protocol.amqp010.codec;

/** Input that violates the AMQP 0-10 encoding. The message is sent to the client. */
public final class MalformedInputException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public MalformedInputException(String message) {
        super(message, null, false, false);
    }
}
