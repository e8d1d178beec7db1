package io.sluicemq.adminapi;

/** A request body does not have the form of its record. The message names the field and the expectation. */
public final class InvalidRequestException extends IllegalArgumentException {

    private static final long serialVersionUID = 1L;

    InvalidRequestException(String message) {
        super(message);
    }
}
