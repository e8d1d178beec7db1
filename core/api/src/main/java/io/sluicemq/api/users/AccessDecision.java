package io.sluicemq.api.users;

/** @param reason a sentence that names the deciding rule and the user or group that has it */
public record AccessDecision(boolean allowed, String reason) {}
