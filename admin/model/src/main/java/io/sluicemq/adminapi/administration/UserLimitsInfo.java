package io.sluicemq.adminapi.administration;

import java.util.Map;

/** The limits of a user, by key. */
public record UserLimitsInfo(String user, Map<String, Long> value) {}
