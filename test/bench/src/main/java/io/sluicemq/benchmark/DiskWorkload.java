package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.file.Path;

/** A workload that measures durable write throughput. */
sealed interface DiskWorkload permits RawWriteWorkload, JournalWriteWorkload {

    /** Caps one run so that it cannot fill the disk. */
    long MAX_BYTES = 512L << 20;

    String label();

    /** Writes to an empty directory for {@code nanos} or up to {@link #MAX_BYTES}; the caller deletes the files. */
    double bytesPerSecond(Path directory, long nanos) throws IOException, InterruptedException;
}
