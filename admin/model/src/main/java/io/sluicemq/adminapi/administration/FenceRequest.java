package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/** Stops serving clients for a switch to the standby or, with false, cancels that. */
public record FenceRequest(@Omitted @Nullable Boolean fenced) {}
