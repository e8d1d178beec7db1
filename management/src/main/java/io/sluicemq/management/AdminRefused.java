package io.sluicemq.management;

/** Thrown when the admin socket returns an error. The message comes from the broker. */
public final class AdminRefused extends Exception {

    private static final long serialVersionUID = 1L;

    AdminRefused(String message) {
        super(message);
    }
}
