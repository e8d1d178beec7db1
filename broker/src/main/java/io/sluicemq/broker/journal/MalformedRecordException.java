package io.sluicemq.broker.journal;

import java.io.IOException;

/** Thrown when a journal record's payload is truncated, corrupt or written by a later version. */
public final class MalformedRecordException extends IOException {

    private static final long serialVersionUID = 1;

    public MalformedRecordException(String reason) {
        super(reason);
    }

    /** For a record that only the unreleased first version of shards wrote. */
    public static MalformedRecordException ofEarlierShard() {
        return new MalformedRecordException("this data directory belongs to a shard of an earlier development build;"
                + " export its definitions and messages with that build, and import them into a new data directory");
    }
}
