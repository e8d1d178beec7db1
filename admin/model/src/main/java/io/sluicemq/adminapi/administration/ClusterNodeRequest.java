package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/**
 * Names the node that a change of the cluster concerns. Only a transfer of leadership may omit it.
 *
 * @param drain false makes a transfer close the clients without waiting for acknowledgements; other changes refuse it
 */
public record ClusterNodeRequest(@Omitted @Nullable String node, @Omitted @Nullable Boolean drain) {}
