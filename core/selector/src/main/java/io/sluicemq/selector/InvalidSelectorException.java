package io.sluicemq.selector;

/** Thrown for an invalid message selector. The message is human-readable and includes the error position. */
public final class InvalidSelectorException extends Exception {

    private static final long serialVersionUID = 1;

    private final int position;

    InvalidSelectorException(String reason, int position) {
        super("invalid selector, at character " + (position + 1) + ": " + reason);
        this.position = position;
    }

    /** Returns the zero-based {@code char} offset of the error, or the text length for an unexpected end. */
    public int position() {
        return position;
    }
}
