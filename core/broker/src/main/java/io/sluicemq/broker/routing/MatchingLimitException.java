package io.sluicemq.broker.routing;

/** Routing a message needs more work than its {@link TargetQueueSet} allows. The set must then be cleared. */
public final class MatchingLimitException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    MatchingLimitException() {
        super("matching work limit exceeded", null, false, false);
    }
}
