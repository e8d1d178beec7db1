package io.sluicemq.broker.journal;

import java.io.IOException;

/** Thrown when a journal record's payload is truncated, corrupt or written by a later version. */
public final class MalformedRecordException extends IOException {

    private static final long serialVersionUID = 1;

    public MalformedRecordException(String reason) {
        super(reason);
    }
}
