package io.sluicemq.adminapi.administration;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** A policy or an operator policy. The definitions of one virtual host omit {@code vhost}. */
public record PolicyInfo(
        @Omitted @Nullable String vhost, String name, String pattern,
        @JsonProperty("apply-to") @Omitted @Nullable String applyTo,
        @Omitted @Nullable Integer priority, @Omitted @Nullable ObjectNode definition) {}
