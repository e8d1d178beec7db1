package io.sluicemq.store;

import java.io.IOException;

/** Thrown when the directory holds foreign files or an unsupported format version. No file has been modified. */
public final class UnsupportedJournalFormatException extends IOException {

    private static final long serialVersionUID = 1L;

    public UnsupportedJournalFormatException(String directory, String detail) {
        super("cannot open the journal in " + directory + ": " + detail);
    }
}
