package io.sluicemq.simulation;

import java.util.Locale;

/** Thrown when the broker violates an invariant. */
public final class InvariantViolationError extends AssertionError {

    private static final long serialVersionUID = 1;

    public InvariantViolationError(String description) {
        super(description);
    }

    public static void unless(boolean holds, String description, Object... details) {
        if (!holds) {
            throw new InvariantViolationError(String.format(Locale.ROOT, description, details));
        }
    }
}
