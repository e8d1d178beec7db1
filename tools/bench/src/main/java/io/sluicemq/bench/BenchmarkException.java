package io.sluicemq.bench;

/** Thrown when a benchmark cannot start or complete. The message is one line for the user. */
public final class BenchmarkException extends Exception {

    private static final long serialVersionUID = 1L;

    public BenchmarkException(String message) {
        super(message);
    }

    public BenchmarkException(String message, Throwable cause) {
        super(message, cause);
    }
}
