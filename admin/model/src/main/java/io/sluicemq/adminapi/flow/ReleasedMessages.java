package io.sluicemq.adminapi.flow;

/** The number of in-doubt messages that are ready again. */
public record ReleasedMessages(long released) {}
