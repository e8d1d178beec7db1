package io.sluicemq.cli.bench;

/** Thrown when a benchmark cannot start or complete. The message is one line for the user. */
public final class BenchFailure extends Exception {

    private static final long serialVersionUID = 1L;

    public BenchFailure(String message) {
        super(message);
    }

    public BenchFailure(String message, Throwable cause) {
        super(message, cause);
    }
}
