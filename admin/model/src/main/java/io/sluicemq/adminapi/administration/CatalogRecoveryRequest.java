package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/** Recovers a lost catalog; with {@code force}, although other shards are not connected. */
public record CatalogRecoveryRequest(@Omitted @Nullable Boolean force) {}
