package io.sluicemq.protocol.amqp10.message;

import static java.util.Objects.requireNonNull;

/** Thrown for an invalid AMQP 1.0 message. The text is sent to the client with {@code amqp:decode-error}. */
public final class MalformedMessageException extends Exception {

    private static final long serialVersionUID = 1L;

    MalformedMessageException(String message) {
        super(message, null, false, false);
    }

    @Override
    public String getMessage() {
        return requireNonNull(super.getMessage());
    }
}
