package io.sluicemq.base.option;

import java.util.Objects;

/** Thrown when a value is invalid for its option. The message describes the valid values. */
public final class InvalidOptionValueException extends Exception {

    private static final long serialVersionUID = 1L;

    public InvalidOptionValueException(String expected) {
        super(expected, null, false, false);
    }

    /** Returns a phrase to follow the word "expected", such as {@code true or false}. */
    public String expected() {
        return Objects.requireNonNull(getMessage());
    }
}
