package io.sluicemq.api.operate;

import io.sluicemq.base.Distribution;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A snapshot of the metrics of the server process that hosts the broker.
 *
 * @param loginsRefused failed logins over all protocols and HTTP
 * @param failedTasks event loop tasks that failed with an internal error
 * @param networkBytes off-heap memory used by socket buffers
 * @param rests indexed by event loop
 * @param log empty for an in-memory broker
 */
public record ServerMeasures(
        Map<String, OfListener> listeners,
        long loginsRefused,
        long failedTasks,
        long networkBytes,
        List<OfRests> rests,
        Optional<OfLog> log) {

    /** One listener's connection and byte counts. */
    public record OfListener(
            long open, long unauthenticated, long accepted, long refused, long unknownProtocol, long bytesIn,
            long bytesOut) {}

    /** The number and total duration of one event loop's read delays. */
    public record OfRests(long count, long nanos) {}

    /**
     * Journal and disk statistics.
     *
     * @param endPosition the position of the next record
     * @param syncBytes the bytes made durable by each sync
     * @param segmentBytes the total size of all segments
     * @param retainedBytes the bytes in segments that are still live
     * @param limitBytes the maximum total size of the segments; -1 for no limit
     */
    public record OfLog(
            long endPosition,
            long durablePosition,
            Distribution syncNanos,
            Distribution syncBytes,
            int segments,
            long segmentBytes,
            long retainedBytes,
            long limitBytes,
            long freeBytes,
            long floorBytes) {}
}
