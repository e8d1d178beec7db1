package io.sluicemq.api.link;

import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a link that runs a shovel, or one half of it.
 *
 * @param queue the link's only local queue
 * @param ownsQueue whether that queue exists only for the shovel, and is removed with it
 * @param binding feeds that queue from a local exchange; or null
 * @param localArguments the arguments with which a missing local queue is declared; null if it must exist
 * @param peerArguments the same for the peer's queue
 */
public record ShovelOptions(String queue, boolean ownsQueue, @Nullable BindingSpec binding,
        @Nullable Map<String, @Nullable Object> localArguments,
        @Nullable Map<String, @Nullable Object> peerArguments) {}
