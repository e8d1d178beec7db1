package io.sluicemq.store;

import java.io.Closeable;
import java.io.IOException;

/** The files of a journal at one point, for a cluster member that catches up or for a standby. */
public interface SnapshotSource extends Closeable {
    int MAX_READ_BYTES = 1 << 20;

    /** The encoded description of the files. */
    byte[] marker() throws IOException;

    /**
     * Reads exactly {@code length} bytes, at most {@link #MAX_READ_BYTES}.
     *
     * @throws IOException also if the file could not be kept; the recipient then continues with a newer snapshot
     */
    byte[] read(long fileId, long offset, int length) throws IOException;

    /** Makes the source check a file whose copy is corrupt. If the damage is its own, it reports that and acts on it. */
    default void verify(long fileId) throws IOException {}
}
