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

    /**
     * For a script or scenario that makes up a whole test. It ends shortly before JUnit's timeout of 300 seconds, so the
     * test can still stop its processes and report their output.
     */
    public static final int WHOLE_TEST_SECONDS = 280;
    public static final Duration WHOLE_TEST = Duration.ofSeconds(WHOLE_TEST_SECONDS);

    /** For a workload that takes minutes, in a campaign or in a test with {@code @Timeout(WORKLOAD_SECONDS)}. */
    public static final int WORKLOAD_SECONDS = 900;
    public static final Duration WORKLOAD = Duration.ofSeconds(WORKLOAD_SECONDS);

    private TestDeadline() {}

    /**
     * Returns the longest deadline that still tells an event from the effect of one of the broker's own timeouts. Use it
     * only if the test cannot turn that timeout off, for example to show that a setting replaces its default.
     */
    public static int millisBefore(Duration brokerTimeout) {
        return Math.toIntExact(brokerTimeout.toMillis() * 9 / 10);
    }
}
