package io.sluicemq.bench;

import org.jspecify.annotations.Nullable;

/** Thrown when a benchmark cannot start or complete. The message is one line for the user. */
public final class BenchmarkException extends Exception {

    private static final long serialVersionUID = 1L;

    public BenchmarkException(String message) {
        super(message);
    }

    public BenchmarkException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    static BenchmarkException setUpFailed(String client, Throwable cause) {
        return new BenchmarkException("cannot set up " + client + ": " + FirstFailureRecorder.reason(cause), cause);
    }
}
