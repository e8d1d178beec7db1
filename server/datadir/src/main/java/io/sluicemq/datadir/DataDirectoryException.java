package io.sluicemq.datadir;

import io.sluicemq.broker.journal.MalformedRecordException;
import java.nio.file.Path;

/** Thrown when a data directory is unusable. The message is a single line. */
public final class DataDirectoryException extends Exception {

    private static final long serialVersionUID = 1L;

    private final boolean inUse;

    public DataDirectoryException(String message) {
        this(message, false);
    }

    DataDirectoryException(String message, Throwable cause) {
        super(message, cause);
        inUse = false;
    }

    private DataDirectoryException(String message, boolean inUse) {
        super(message);
        this.inUse = inUse;
    }

    static DataDirectoryException inUse(String message) {
        return new DataDirectoryException(message, true);
    }

    /**
     * Refuses a directory that only an unreleased build can use. Throw it before anything is written.
     *
     * @param contents what the directory has, such as {@code record version 2}
     */
    static DataDirectoryException unsupported(Path data, String contents) {
        return unsupported(data, contents, MalformedRecordException.EXPORT_ADVICE);
    }

    static DataDirectoryException unsupported(Path data, String contents, String advice) {
        return new DataDirectoryException(
                "data directory " + data + " has " + contents + ", which only unreleased builds"
                        + " support; nothing was changed. " + advice);
    }

    /** Whether the directory is locked. The caller adds the remedy, which depends on the command. */
    public boolean isInUse() {
        return inUse;
    }
}
