package io.sluicemq.server.data;

/** Thrown when a data directory is unusable. The message is a single line. */
public final class DataFolderRefused extends Exception {

    private static final long serialVersionUID = 1L;

    private final boolean inUse;

    DataFolderRefused(String message) {
        this(message, false);
    }

    DataFolderRefused(String message, Throwable cause) {
        super(message, cause);
        inUse = false;
    }

    private DataFolderRefused(String message, boolean inUse) {
        super(message);
        this.inUse = inUse;
    }

    static DataFolderRefused inUse(String message) {
        return new DataFolderRefused(message, true);
    }

    /** Whether the directory is locked. The caller adds the remedy, which depends on the command. */
    public boolean isInUse() {
        return inUse;
    }
}
