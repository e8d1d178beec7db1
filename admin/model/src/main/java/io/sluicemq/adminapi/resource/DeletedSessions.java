package io.sluicemq.adminapi.resource;

/** The number of MQTT sessions that were deleted, or would be. */
public record DeletedSessions(long sessions) {}
