package io.sluicemq.cluster.raft;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** The settings in which a member differs from the defaults of Ratis. */
final class RatisSettings {
    private RatisSettings() {}

    static RaftProperties create(Path storage, Duration electionTimeout) {
        var properties = new RaftProperties();
        RaftConfigKeys.Rpc.setType(properties, new NodeRpcType());
        RaftServerConfigKeys.setStorageDir(properties, List.of(storage.toFile()));

        RaftServerConfigKeys.Rpc.setTimeoutMin(properties, time(electionTimeout.dividedBy(2)));
        RaftServerConfigKeys.Rpc.setTimeoutMax(properties, time(electionTimeout));
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, time(electionTimeout));
        RaftServerConfigKeys.setStagingTimeout(properties, time(electionTimeout.plusSeconds(10)));
        // A process that resumes after a long pause rejoins as a follower. By default Ratis would shut down.
        RaftServerConfigKeys.setCloseThreshold(properties, time(Duration.ofDays(3650)));
        // A new member votes only when it is close enough not to delay commits.
        RaftServerConfigKeys.setStagingCatchupGap(properties, 64);

        // Proposals are never retried.
        RaftServerConfigKeys.RetryCache.setExpiryTime(properties, time(Duration.ofSeconds(1)));
        // Logging the commit index would double the number of syncs.
        RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
        // RaftMember serializes appends, which saves two thread switches for each.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
        RaftServerConfigKeys.Log.setPurgeGap(properties, 1);

        // Ratis caches whole segments on the heap.
        RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf("8MB"));
        RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 1);
        RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf("5MB"));
        RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf("256KB"));
        return properties;
    }

    private static TimeDuration time(Duration duration) {
        return TimeDuration.valueOf(duration.toMillis(), TimeUnit.MILLISECONDS);
    }
}
