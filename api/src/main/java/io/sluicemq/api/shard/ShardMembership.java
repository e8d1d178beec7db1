package io.sluicemq.api.shard;

/**
 * Changes the list of shards at its owner. The methods may be called on any shard, but not on an event loop: they block
 * until all connected shards have the change. They throw {@link ShardRequestException} with the reason for a refusal.
 */
public interface ShardMembership {

    /** Starts or cancels a drain. The owner cannot be drained. */
    void setDraining(String shard, boolean draining);

    /** Records that a draining shard holds nothing any more, so that a reload may remove it from the list. */
    void markDrained(String shard);

    /**
     * Abandons the data of a shard that is not connected. The shard may then be removed from the list, or return with
     * another data directory. If it is the owner, the shard on which this method is called becomes the owner.
     */
    void forget(String shard);

    /** Hands the definitions over to a connected shard. */
    void setOwner(String shard);
}
