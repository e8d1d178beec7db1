package io.sluicemq.crash;

import java.util.List;

/** Thrown when a broker process exits during startup. */
final class BrokerRefused extends Exception {

    private static final long serialVersionUID = 1L;

    private final int exitCode;
    private final String said;

    BrokerRefused(int exitCode, List<String> log) {
        super("the broker has not started, exit code " + exitCode + ": "
                + String.join(" / ", log.subList(Math.max(0, log.size() - 5), log.size())));
        this.exitCode = exitCode;
        this.said = String.join("\n", log);
    }

    int exitCode() {
        return exitCode;
    }

    String said() {
        return said;
    }
}
