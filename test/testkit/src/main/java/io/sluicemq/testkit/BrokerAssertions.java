package io.sluicemq.testkit;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;

/**
 * Assertions for the queue depths, memory and metrics of a running broker. They always wait, because another event loop
 * may update such a value after the client has its response. What a protocol guarantees to a client is asserted directly.
 * To show that a value has not changed, read it after a {@link BrokerBarrier}.
 */
public final class BrokerAssertions {

    private static final Duration POLL_INTERVAL = Duration.ofMillis(5);

    private BrokerAssertions() {}

    /** Reads a value on the calling thread until it is as expected. Fails at the deadline, or if a read fails. */
    public static void assertReaches(Callable<? extends Number> value, double expected) {
        long deadline = System.nanoTime() + TestDeadline.NANOS;
        for (Number actual = read(value); actual.doubleValue() != expected; actual = read(value)) {
            if (System.nanoTime() - deadline > 0) {
                throw new AssertionError(
                        "expected " + expected + " within " + TestDeadline.DURATION + ", but the value is " + actual);
            }
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
        }
    }

    private static Number read(Callable<? extends Number> value) {
        try {
            return value.call();
        } catch (Exception e) {
            throw new AssertionError("the value could not be read", e);
        }
    }
}
