package io.sluicemq.store;

import java.io.IOException;

/** Thrown when the directory holds foreign files or an unsupported format version. No file has been modified. */
public final class ForeignLog extends IOException {

    private static final long serialVersionUID = 1L;

    ForeignLog(String folder, String what) {
        super("cannot open the journal in " + folder + ": " + what);
    }
}
