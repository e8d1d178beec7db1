package io.sluicemq.api.operate;

/** An active memory or disk alarm, which blocks all producers. {@code sinceMillis} is its duration so far. */
public record ShortageView(String reason, long sinceMillis) {}
