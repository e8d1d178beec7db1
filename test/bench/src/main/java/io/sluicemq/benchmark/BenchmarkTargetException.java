package io.sluicemq.benchmark;

/** Thrown when a broker cannot be installed, started or measured. */
final class BenchmarkTargetException extends Exception {

    private static final long serialVersionUID = 1L;

    BenchmarkTargetException(String message) {
        super(message);
    }

    BenchmarkTargetException(String message, Throwable cause) {
        super(message, cause);
    }
}
