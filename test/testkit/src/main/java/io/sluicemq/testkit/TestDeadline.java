package io.sluicemq.testkit;

import java.time.Duration;

/**
 * How long a test waits for an event that it expects. The deadline only ends a test that has failed, so it is generous
 * and makes no statement about speed.
 */
public final class TestDeadline {

    public static final int SECONDS = 120;
    public static final int MILLIS = SECONDS * 1000;
    public static final long NANOS = MILLIS * 1_000_000L;
    public static final Duration DURATION = Duration.ofSeconds(SECONDS);

    private TestDeadline() {}
}
