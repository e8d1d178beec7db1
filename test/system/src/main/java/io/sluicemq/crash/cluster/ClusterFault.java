package io.sluicemq.crash.cluster;

/** The faults that {@link ClusterFaultInjector} injects. */
enum ClusterFault {
    KILL_LEADER,
    KILL_FOLLOWER,
    KILL_ALL,
    /** Kills the leader, and then its successor during the promotion. */
    KILL_SUCCESSOR,
    STOP_LEADER,
    PAUSE_LEADER,
    PAUSE_FOLLOWERS,
    ISOLATE_LEADER,
    /** The leader receives, but nothing that it sends arrives. */
    DROP_FROM_LEADER,
    /** The leader's entries arrive, but it receives no acknowledgements. */
    DROP_TO_LEADER,
    /** Only the connections that the leader opens are blocked, as by a firewall. */
    BLOCK_LEADER_CONNECTIONS,
    /** The leader and one follower reach only the third node. */
    BRIDGE,
    FLAP,
    /** A follower falls behind the retained log, and may be killed while it catches up. */
    LAG,
    /** Flips a bit in a file, truncates it or deletes it. */
    CORRUPT,
    WIPE,
    /** Replaces a data directory with an older copy. */
    RESTORE,
    /** Like {@link #RESTORE}, but the directory has no local evidence of it, as after a disk snapshot. */
    ROLL_BACK,
    REMOVE_AND_ADD,
    TRANSFER,
    ISOLATE_FOLLOWER,
    /** The syncs of one node are slow, and then those of all nodes. */
    SLOW_DISK,
    /** The leader's syncs take 300 ms. Prints the time until another node leads. */
    SLOW_LEADER_DISK,
    /** The same with 3 s. */
    VERY_SLOW_LEADER_DISK,
    /** No sync of one node returns. */
    HUNG_DISK,
    /** A follower replicates, but cannot reach the leader's transfer or forward port. */
    BLOCK_LEADER_PORT,
    /** One node cannot send, receive or connect to one other node or to all. */
    ONE_WAY,
    /** A follower has little space left, and then a node's disk fails for lack of space. */
    FULL_DISK,
    /** Restarts one node at a time. */
    ROLLING_RESTART
}
