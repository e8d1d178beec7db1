package io.sluicemq.protocol.amqp10.terminus;

/** Thrown when the requested source or target is invalid or unsupported. */
final class InvalidTerminusException extends Exception {

    private static final long serialVersionUID = 1L;

    private final transient Amqp10Error error;

    InvalidTerminusException(Amqp10Error error) {
        super(error.toString(), null, false, false);
        this.error = error;
    }

    Amqp10Error error() {
        return error;
    }
}
