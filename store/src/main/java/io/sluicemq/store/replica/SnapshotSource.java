package io.sluicemq.store.replica;

import java.io.Closeable;
import java.io.IOException;

/** A replica's marker and its files, which stay readable until {@link #close} even if the journal deletes them. */
public interface SnapshotSource extends Closeable {
    /** The encoded marker, which includes the checksums of the files. */
    byte[] marker() throws IOException;

    /** Reads exactly {@code length} bytes, at most 1 MiB. */
    byte[] read(long fileId, long offset, int length) throws IOException;
}
