package io.sluicemq.cli.http;

/** Thrown when the broker rejects a request. The message is shown to the user. */
public final class RequestFailedException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int status;

    public RequestFailedException(int status, String reason) {
        super(reason, null, false, false);
        this.status = status;
    }

    /** Returns the HTTP status code. */
    public int status() {
        return status;
    }
}
