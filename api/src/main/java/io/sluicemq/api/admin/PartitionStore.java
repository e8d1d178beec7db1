package io.sluicemq.api.admin;

import io.sluicemq.api.admin.TopologyDeclarations.Rejection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A broker's partitions of partitioned virtual hosts. Thread-safe; no method blocks. A future completes on any thread,
 * and fails with {@link IllegalStateException} if the broker does not have the virtual host.
 */
public interface PartitionStore {

    /**
     * What the catalog says about one partition.
     *
     * @param servesLinks whether the bridges and federations of the virtual host are pinned to this partition
     * @param draining whether it closes its clients and gives all messages to the other partitions
     * @param sealed whether it refuses even administrators and links, because it is about to be removed
     * @param refusal why it refuses clients, or null
     * @param pending the declarations that some partition may lack. They route messages, but clients cannot see them.
     */
    record State(
            boolean servesLinks, boolean draining, boolean sealed, @Nullable String refusal,
            TopologyDeclarations pending, DeclarationWriter writer) {}

    /** Takes an administrator's authorized change to every partition. */
    interface DeclarationWriter {

        /**
         * @param removed only the names of its addresses, exchanges and queues matter
         * @return the invalid declarations, once the others are in effect everywhere
         */
        CompletableFuture<List<Rejection>> change(TopologyDeclarations added, TopologyDeclarations removed);
    }

    /** Makes a virtual host a partition, or updates it. The latest call wins. */
    CompletableFuture<?> configure(String virtualHost, State state);

    /** Returns whether the rules of a partition are in effect for the virtual host. */
    boolean isConfigured(String virtualHost);

    /** Returns the declarations that are invalid or that a partition refuses. The virtual host need not exist. */
    List<Rejection> check(TopologyDeclarations declarations);

    /** Returns the durable resources of this partition that every other one must have too. */
    TopologyDeclarations resources(String virtualHost);

    /** Deletes and then creates resources on this partition alone, durably. Completes with the failures. */
    CompletableFuture<List<Rejection>> apply(TopologyDeclarations added, TopologyDeclarations removed);

    /**
     * Pauses or resumes the transfers of all partitions. From the completion of a pause, no further message is given to
     * another shard, and none is removed because another shard has stored it.
     */
    CompletableFuture<?> pauseTransfers(boolean paused);

    /** Describes the connections and messages of a partition, one phrase each. The result is not an atomic snapshot. */
    CompletableFuture<List<String>> describeContents(String virtualHost);

    /** Completes with whether a partition has a link to the shard, or messages in doubt with it. */
    CompletableFuture<Boolean> transfersTo(String virtualHost, String shard);
}
