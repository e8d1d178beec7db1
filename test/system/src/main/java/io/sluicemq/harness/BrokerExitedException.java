package io.sluicemq.harness;

import java.io.IOException;

/** Thrown when a broker process exits during startup. */
public final class BrokerExitedException extends IOException {

    private static final long serialVersionUID = 1L;

    private final int exitCode;
    private final String output;

    BrokerExitedException(int exitCode, String output, String lastLines) {
        super("the broker has not started, exit code " + exitCode + ": " + lastLines);
        this.exitCode = exitCode;
        this.output = output;
    }

    public int exitCode() {
        return exitCode;
    }

    /** Returns the whole log. */
    public String output() {
        return output;
    }
}
