package io.sluicemq.testkit;

import java.time.Duration;

/**
 * Marks a wait that is meant to run out: a check that nothing happens, one step of a polling loop, an attempt that is
 * repeated elsewhere, or a client's timeout under test. The test must pass when the wait runs out. A wait for an
 * expected event uses {@link TestDeadline}, and the build rejects a wait that uses neither class.
 */
public final class ShortWait {

    private ShortWait() {}

    public static int millis(int millis) {
        return millis;
    }

    public static Duration of(Duration duration) {
        return duration;
    }
}
