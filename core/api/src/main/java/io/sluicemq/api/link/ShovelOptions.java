package io.sluicemq.api.link;

import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a link that runs a shovel, or one half of it.
 *
 * @param queue the link's only local queue
 * @param ownsQueue whether that queue exists only for the shovel, and is removed with it
 * @param binding feeds that queue from a local exchange; or null
 * @param localArguments the arguments with which a missing local queue is declared; null if it must exist
 * @param peerArguments the same for the peer's queue
 * @param deleteAfter null for a shovel that runs until it is deleted
 */
public record ShovelOptions(String queue, boolean ownsQueue, @Nullable BindingSpec binding,
        @Nullable Map<String, @Nullable Object> localArguments,
        @Nullable Map<String, @Nullable Object> peerArguments,
        @Nullable DeleteAfter deleteAfter) {

    /**
     * RabbitMQ's {@code src-delete-after}.
     *
     * @param messages the number to move, or {@link #QUEUE_LENGTH}
     * @param definition differs for each definition of the shovel, so that a change restarts both of its links
     */
    public record DeleteAfter(long messages, UUID definition) {

        /** As many messages as are ready in the source queue when the shovel starts. */
        public static final long QUEUE_LENGTH = -1;
    }
}
