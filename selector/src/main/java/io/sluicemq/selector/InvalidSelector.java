package io.sluicemq.selector;

/** Thrown for an invalid message selector. The message is human-readable and includes the error position. */
public final class InvalidSelector extends Exception {

    private static final long serialVersionUID = 1;

    private final int position;

    InvalidSelector(String what, int position) {
        super("invalid selector, at character " + (position + 1) + ": " + what);
        this.position = position;
    }

    /** Returns the zero-based {@code char} offset of the error, or the text length for an unexpected end. */
    public int position() {
        return position;
    }
}
