package io.sluicemq.api.admin;

/** A reason the broker cannot accept messages. The constant names appear in health check responses. */
public enum NotReadyReason {
    STOPPING("the broker is shutting down"),
    JOURNAL_FAILED("the journal has failed"),
    /** The journal is full, or a holder has reached its share of the disk. */
    JOURNAL_FULL("a disk alarm is active"),
    MEMORY_ALARM("a memory alarm is active"),
    UNJOINED("this node is not a member of the cluster"),
    NO_QUORUM("this node cannot reach a majority of the cluster"),
    CATCHING_UP("this node is copying or recovering the cluster's data"),
    ISOLATED("this node cannot reach the ports of the cluster's leader"),
    LEADER_STALLED("the cluster's leader is unable to confirm messages"),
    NOT_LEADER("this node does not serve as the cluster's leader"),
    CATALOG_UNCONFIRMED("this shard has not confirmed its placements with the other shards since it started"),
    VIRTUAL_HOSTS_MISSING("this shard lacks the data of virtual hosts that the catalog places on it"),
    SHARDS_UNREACHABLE("this shard serves no virtual host, and cannot reach a shard that has one"),
    DRAINING("this shard is draining"),
    FENCED("this site is fenced for a switch to its standby"),
    LOOPS_STUCK("an event loop did not respond in time");

    private final String description;

    NotReadyReason(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
