package io.sluicemq.api.admin;

import io.sluicemq.api.link.LinkStatus;
import io.sluicemq.api.users.IdentityProviderStatus;
import io.sluicemq.base.HistogramData;
import io.sluicemq.base.resource.ResourceUsage;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A snapshot of the metrics of the server process that hosts the broker.
 *
 * @param loginsRefused failed logins over all protocols and HTTP
 * @param failedTasks event loop tasks that failed with an internal error
 * @param networkBytes off-heap memory used by socket buffers
 * @param readDelays indexed by event loop
 * @param journal empty on a cluster node that does not lead
 * @param policies one element per virtual host that has stored policies
 * @param tlsExpiries when the loaded certificates stop working, by configuration section
 */
public record ServerMetricsSnapshot(
        Map<String, ListenerMetrics> listeners,
        long loginsRefused,
        long failedTasks,
        long networkBytes,
        long messageIdAliasBytes,
        List<ReadDelayMetrics> readDelays,
        Optional<JournalMetrics> journal,
        List<LinkStatus> links,
        List<PolicyMetrics> policies,
        List<IdentityProviderStatus> identityProviders,
        List<ResourceUsage> resources,
        Map<String, Instant> tlsExpiries,
        Optional<StandbyView> standby) {

    /** The number of one virtual host's stored policies, and the length of their text. */
    public record PolicyMetrics(int count, int characters) {}

    /** One listener's connection and byte counts. */
    public record ListenerMetrics(
            long open, long unauthenticated, long accepted, long refused, long unknownProtocol, long bytesIn,
            long bytesOut) {}

    /** The number and total duration of one event loop's read delays. */
    public record ReadDelayMetrics(long count, long nanos) {}

    /**
     * Journal and disk statistics.
     *
     * @param endPosition the position of the next record
     * @param syncBytes the bytes made durable by each sync
     * @param segmentBytes the total size of all segments
     * @param retainedBytes the bytes in segments that are still live
     * @param limitBytes the maximum total size of the segments; -1 for no limit
     * @param scrubbedBytes the bytes that the background check has verified since the journal was opened
     * @param corruptSegments the present segments in which that check has found corruption
     */
    public record JournalMetrics(
            long endPosition,
            long durablePosition,
            HistogramData syncNanos,
            HistogramData syncBytes,
            int segments,
            long segmentBytes,
            long retainedBytes,
            long limitBytes,
            long freeBytes,
            long diskFreeLimitBytes,
            long scrubbedBytes,
            long corruptSegments) {}
}
