package io.sluicemq.broker.journal;

import java.io.IOException;

/** Thrown when a journal record's payload is truncated, corrupt or written by a later version. */
public final class MalformedRecordException extends IOException {

    /** Tells an operator how to get the messages out of a data directory that this version refuses. */
    public static final String EXPORT_ADVICE = "Start the build that wrote it, save its definitions"
            + " (GET /api/definitions) and the messages of each queue ('sluicemq export-messages'), and import them"
            + " into a new data directory";

    private static final long serialVersionUID = 1;

    public MalformedRecordException(String reason) {
        super(reason);
    }

    /** For a record that the last unreleased build reads, and replaces in its next checkpoint. */
    public static MalformedRecordException ofOlderVersion(String contents) {
        return ofUnreleasedBuild(contents + ", which a clean stop of the last such build converts");
    }

    /** For an intact record that this version would misread. */
    public static MalformedRecordException ofUnreleasedBuild(String contents) {
        return new MalformedRecordException("only unreleased builds support " + contents + ". " + EXPORT_ADVICE);
    }
}
