package io.sluicemq.management;

/** Thrown when the admin socket returns an error. The message comes from the broker. */
public final class AdminRequestFailedException extends Exception {

    private static final long serialVersionUID = 1L;

    AdminRequestFailedException(String message) {
        super(message);
    }
}
