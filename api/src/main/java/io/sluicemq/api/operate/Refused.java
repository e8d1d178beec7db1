package io.sluicemq.api.operate;

import io.sluicemq.api.BrokerError;

/** Thrown when the broker rejects an admin operation. */
public final class Refused extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient BrokerError error;

    public Refused(BrokerError error) {
        super(String.valueOf(error), null, false, false);
        this.error = error;
    }

    public BrokerError error() {
        return error;
    }
}
