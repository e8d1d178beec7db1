package io.sluicemq.base.option;

/** Thrown when a value is invalid for its option. The message describes the valid values. */
public final class InvalidValue extends Exception {

    private static final long serialVersionUID = 1L;

    public InvalidValue(String expected) {
        super(expected, null, false, false);
    }

    /** Returns a phrase to follow the word "expected", such as {@code true or false}. */
    public String expected() {
        return getMessage();
    }
}
