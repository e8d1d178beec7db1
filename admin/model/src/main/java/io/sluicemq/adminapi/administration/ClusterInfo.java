package io.sluicemq.adminapi.administration;

import io.sluicemq.api.admin.ClusterStatus;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One node's view of its cluster; see {@link ClusterStatus}. */
public record ClusterInfo(
        @Nullable String clusterId, String node, String state, String reason, @Nullable String leader, long term,
        long commitIndex, long elections, int failuresTolerated, int recordVersion, long commitWaitMillis,
        boolean stalled, List<String> waitingFor, List<MemberInfo> members) {

    public record MemberInfo(
            String name, String address, boolean voter, String state, long lagEntries, long syncedIndex,
            long syncedAgeMillis, long syncMillis, long usableBytes, boolean lowOnDisk, String version,
            int maxRecordVersion, String problem) {}

    public static ClusterInfo of(ClusterStatus status) {
        return new ClusterInfo(status.clusterId(), status.node(), status.state().label(),
                status.blockedReason().orElse(""), status.leader(), status.term(), status.commitIndex(),
                status.elections(), status.failuresTolerated(), status.recordVersion(), status.commitWaitMillis(),
                status.stalled(), status.waitingFor(), status.members().stream().map(ClusterInfo::member).toList());
    }

    private static MemberInfo member(ClusterStatus.Member member) {
        return new MemberInfo(member.name(), member.address(), member.voter(), member.state().label(),
                member.lagEntries(), member.syncedIndex(), member.syncedAgeMillis(), member.syncMillis(),
                member.usableBytes(), member.lowOnDisk(), member.version(), member.maxRecordVersion(),
                member.problem());
    }
}
