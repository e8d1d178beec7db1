package io.sluicemq.store.sim;

import java.io.IOException;
import java.io.Serial;

/** An injected I/O failure. An oracle tells it from a defect by its type. */
public final class SimulatedFaultException extends IOException {

    @Serial
    private static final long serialVersionUID = 1;

    public SimulatedFaultException(String message) {
        super(message);
    }

    /** Returns whether the error is an I/O error that an injected failure has caused. */
    public static boolean caused(Throwable error) {
        return error instanceof SimulatedFaultException || error instanceof IOException && caused(error.getCause());
    }
}
