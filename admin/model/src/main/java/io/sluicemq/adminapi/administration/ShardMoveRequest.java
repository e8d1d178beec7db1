package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/** Previews or starts the move of a virtual host to the shard {@code to}. */
public record ShardMoveRequest(String to, @Omitted @Nullable Boolean discardNonPersistent,
        @Omitted @Nullable Boolean dryRun) {}
