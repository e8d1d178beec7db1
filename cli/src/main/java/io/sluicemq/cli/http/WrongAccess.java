package io.sluicemq.cli.http;

/** Thrown when the broker URL, credentials or context file are invalid. */
public final class WrongAccess extends Exception {

    private static final long serialVersionUID = 1L;

    WrongAccess(String message) {
        super(message, null, false, false);
    }
}
