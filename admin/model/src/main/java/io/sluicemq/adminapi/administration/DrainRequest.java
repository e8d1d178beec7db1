package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/** Previews or starts the move of all virtual hosts of a shard. */
public record DrainRequest(@Omitted @Nullable Boolean discardNonPersistent, @Omitted @Nullable Boolean dryRun) {}
