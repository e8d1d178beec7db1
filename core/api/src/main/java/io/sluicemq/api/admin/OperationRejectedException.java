package io.sluicemq.api.admin;

import io.sluicemq.api.BrokerError;

/** Thrown when the broker rejects an admin operation. */
public final class OperationRejectedException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient BrokerError error;

    public OperationRejectedException(BrokerError error) {
        super(String.valueOf(error), null, false, false);
        this.error = error;
    }

    public BrokerError error() {
        return error;
    }
}
