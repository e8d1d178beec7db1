package io.sluicemq.api.admin;

/** An active memory or disk alarm, which blocks all producers. {@code sinceMillis} is its duration so far. */
public record ResourceAlarmView(String reason, long sinceMillis) {}
