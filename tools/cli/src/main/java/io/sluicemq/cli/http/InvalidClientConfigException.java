package io.sluicemq.cli.http;

/** Thrown when the broker URL, credentials or context file are invalid. */
public final class InvalidClientConfigException extends Exception {

    private static final long serialVersionUID = 1L;

    InvalidClientConfigException(String message) {
        super(message, null, false, false);
    }
}
