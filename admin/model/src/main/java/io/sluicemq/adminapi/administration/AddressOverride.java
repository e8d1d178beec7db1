package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** The address settings that are overridden at run time for a pattern, by key. */
public record AddressOverride(String match, @Omitted @Nullable ObjectNode value) {}
