package io.sluicemq.campaign.full;

import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

final class ConditionPoller {

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private ConditionPoller() {}

    /** Polls {@code condition} every millisecond, for at most a minute. */
    static void await(String description, Callable<Boolean> condition) throws InterruptedException {
        long start = System.nanoTime();
        try {
            while (!condition.call()) {
                if (System.nanoTime() - start > TIMEOUT_NANOS) {
                    throw new IllegalStateException("timed out waiting until " + description);
                }
                Thread.sleep(1);
            }
        } catch (InterruptedException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("while waiting until " + description, e);
        }
    }
}
