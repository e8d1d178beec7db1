package io.sluicemq.adminapi.administration;

/** Whether a user has a permission, and the rule that decides. */
public record AccessVerdict(boolean allowed, String reason) {}
