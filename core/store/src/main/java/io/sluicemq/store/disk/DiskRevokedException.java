package io.sluicemq.store.disk;

import java.io.IOException;

/** The journal's access to its disk was withdrawn on purpose. The journal stops without logging an I/O failure. */
public class DiskRevokedException extends IOException {
    private static final long serialVersionUID = 1L;

    public DiskRevokedException(String message) {
        super(message);
    }
}
