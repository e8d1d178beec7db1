package io.sluicemq.store;

import java.io.IOException;

/** Thrown when synced journal data is missing or corrupt. No file has been modified. */
public final class CorruptJournalException extends IOException {

    private static final long serialVersionUID = 1L;

    private final String file;
    private final long offset;
    private final String detail;

    CorruptJournalException(String directory, String file, long offset, String detail) {
        super("the journal in " + directory + " is corrupt: " + file + " at offset " + offset + ": " + detail
                + remedy(directory));
        this.file = file;
        this.offset = offset;
        this.detail = detail;
    }

    static String remedy(String directory) {
        return "; inspect it with 'sluicemq journal verify " + directory
                + "', then restore a backup or run 'sluicemq journal repair " + directory + "'";
    }

    /** The name of the corrupt or missing file. */
    public String file() {
        return file;
    }

    /** The byte offset in the file. */
    public long offset() {
        return offset;
    }

    String detail() {
        return detail;
    }
}
