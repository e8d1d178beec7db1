package io.sluicemq.store;

import java.io.IOException;

/** Thrown when synced journal data is missing or corrupt. No file has been modified. */
public final class DamagedLog extends IOException {

    private static final long serialVersionUID = 1L;

    private final String file;
    private final long offset;
    private final String what;

    DamagedLog(String folder, String file, long offset, String what) {
        super("the journal in " + folder + " is corrupt: " + file + " at offset " + offset + ": " + what
                + "; inspect it with 'sluicemq journal verify " + folder + "'");
        this.file = file;
        this.offset = offset;
        this.what = what;
    }

    /** The name of the corrupt or missing file. */
    public String file() {
        return file;
    }

    /** The byte offset in the file. */
    public long offset() {
        return offset;
    }

    String what() {
        return what;
    }
}
