package io.sluicemq.crash;

import java.util.List;

/** Thrown when a broker process exits during startup. */
final class BrokerExitedException extends Exception {

    private static final long serialVersionUID = 1L;

    private final int exitCode;
    private final String output;

    BrokerExitedException(int exitCode, List<String> log) {
        super("the broker has not started, exit code " + exitCode + ": "
                + String.join(" / ", log.subList(Math.max(0, log.size() - 5), log.size())));
        this.exitCode = exitCode;
        this.output = String.join("\n", log);
    }

    int exitCode() {
        return exitCode;
    }

    String output() {
        return output;
    }
}
