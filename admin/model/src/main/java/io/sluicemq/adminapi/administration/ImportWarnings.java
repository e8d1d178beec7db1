package io.sluicemq.adminapi.administration;

import java.util.List;

/** The warnings about definitions that a successful import has not applied. */
public record ImportWarnings(List<String> warnings) {}
