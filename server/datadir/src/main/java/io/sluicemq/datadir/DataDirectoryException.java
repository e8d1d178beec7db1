package io.sluicemq.datadir;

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

    /** Whether the directory is locked. The caller adds the remedy, which depends on the command. */
    public boolean isInUse() {
        return inUse;
    }
}
