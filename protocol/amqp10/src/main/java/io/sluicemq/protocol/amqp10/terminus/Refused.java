package io.sluicemq.protocol.amqp10.terminus;

/** Thrown when the requested source or target is invalid or unsupported. */
final class Refused extends Exception {

    private static final long serialVersionUID = 1L;

    private final transient TerminusError error;

    Refused(TerminusError error) {
        super(error.toString(), null, false, false);
        this.error = error;
    }

    TerminusError error() {
        return error;
    }
}
