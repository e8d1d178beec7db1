package io.sluicemq.api.admin;

import io.sluicemq.base.HistogramData;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One node's view of its cluster.
 *
 * @param clusterId null until the node is a member
 * @param reason why the node cannot serve clients, naming unreachable members; empty if it can
 * @param elections leader changes seen since the process started
 * @param failuresTolerated how many more members may fail; negative without a majority
 * @param commitWaitMillis on the leader, the age of the oldest uncommitted change
 * @param waitingFor the members that have not acknowledged that change
 * @param stalled whether the leader has been unable to confirm for so long that no node is ready
 * @param commitNanos the commit latencies of this node's entries
 * @param entryBytes the sizes of this node's entries
 * @param recordVersion the version of the journal records that the cluster writes
 */
public record ClusterStatus(
        @Nullable String clusterId,
        String node,
        NodeState state,
        String reason,
        @Nullable String leader,
        long term,
        long commitIndex,
        long elections,
        int failuresTolerated,
        long commitWaitMillis,
        List<String> waitingFor,
        boolean stalled,
        List<Member> members,
        HistogramData commitNanos,
        HistogramData entryBytes,
        int recordVersion) {

    /** A shorter wait is ordinary replication latency. */
    public static final long SLOW_COMMIT_MILLIS = 100;

    /** Returns why the cluster delays or refuses producers, or empty if it does neither. */
    public Optional<String> blockedReason() {
        if (!reason.isEmpty()) {
            return Optional.of(reason);
        }
        List<Member> voters = members.stream().filter(Member::voter).toList();
        List<Member> low = voters.stream().filter(Member::lowOnDisk).toList();
        long withSpace = voters.stream().filter(member -> member.usableBytes() >= 0).count() - low.size();
        if (low.stream().anyMatch(member -> withSpace <= voters.size() / 2 || member.name().equals(leader))) {
            return Optional.of(low.stream()
                    .map(member -> member.name() + " has only " + (member.usableBytes() >> 20) + " MiB")
                    .collect(Collectors.joining(", ", "persistent messages wait for disk space: ", "")));
        }
        if (commitWaitMillis > SLOW_COMMIT_MILLIS) {
            String slow = voters.stream()
                    .filter(member -> member.syncMillis() > SLOW_COMMIT_MILLIS)
                    .map(member -> "; a sync takes " + member.syncMillis() + " ms on " + member.name())
                    .collect(Collectors.joining());
            return Optional.of("confirms have waited " + commitWaitMillis + " ms for replication; not yet synced by "
                    + String.join(", ", waitingFor.isEmpty() ? List.of(node) : waitingFor) + slow);
        }
        return stalled
                ? Optional.of("the leader " + leader + " is recovering the journal, or a majority syncs nothing")
                : Optional.empty();
    }

    /** The role or condition of a node. */
    public enum NodeState {
        /** Not a member: awaits {@code cluster init}, {@code add} or {@code replace}. */
        UNJOINED,
        /** Lacks committed entries, which it receives from the leader's log or by copying files. */
        CATCHING_UP,
        FOLLOWER,
        LEADER,
        /** A follower that replicates, but cannot reach the leader's other ports and therefore serves no clients. */
        ISOLATED,
        /** A member that knows no leader. */
        NO_QUORUM,
        /** Does not vote because its storage has failed or belongs to another cluster. */
        FAILED,
        /** Reported only for other nodes. */
        UNREACHABLE;

        /** The name in the HTTP API and in metrics, such as {@code catching-up}. */
        public String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /**
     * A member, or a configured node that is not one.
     *
     * @param lagEntries committed entries that the node has not applied
     * @param syncedIndex the last entry that the leader has seen the member sync; like the next two, -1 if unknown
     * @param syncedAgeMillis the time since that index advanced
     * @param syncMillis the time that the member needs to sync an entry, in steps of about 100 ms
     * @param usableBytes free disk space, or -1 if unknown
     * @param lowOnDisk whether that is too little for the journal; publishers need it on the leader and on a majority
     * @param version the product version, or empty if unknown
     * @param maxRecordVersion the highest record version that the node reads, or -1 if unknown
     * @param problem why the node is unreachable or is not a working member; otherwise empty
     */
    public record Member(
            String name,
            String address,
            boolean voter,
            NodeState state,
            long lagEntries,
            long syncedIndex,
            long syncedAgeMillis,
            long syncMillis,
            long usableBytes,
            boolean lowOnDisk,
            String version,
            int maxRecordVersion,
            String problem) {}
}
