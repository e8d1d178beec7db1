package io.sluicemq.broker.feature.move;

/** The cause of the failure of an export or an import that needs more message memory than it may use. */
public final class MoveMemoryLimitException extends IllegalStateException {

    private static final long serialVersionUID = 1;

    MoveMemoryLimitException(String message) {
        super(message);
    }
}
